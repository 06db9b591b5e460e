"""RAFT quantised to 8-bit integers (int8), for faster inference on a CPU with OpenVINO.

A checkpoint is converted once, which needs PyTorch. Afterwards, it runs without PyTorch. The
modules, in the order of use:

1. `cache` looks for an existing conversion on disk, and starts a new one if there is none.
2. `compilation` converts RAFT, and tests the accuracy and the speed of the result. It uses
   `quantization`, which is calibrated on synthetic images from `dead_leaves`.
3. `compiled` defines the result and its file.
4. `estimator` estimates flows with the result.
5. `network` uses the int8 encoders in the fast finetuning, while the other layers are trained in
   PyTorch.
"""
