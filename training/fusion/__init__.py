"""Render the data for the fusion network, train it, and validate it (docs/explanations/fusion.md).

The fusion network is the part of the guided method that combines several candidate optical flows
into one, by weighting them at each pixel. One such choice is called a *round*. The programs, in
their order:

1. `render_pairs` renders pairs of images with their true flow (`make fusion-pairs`).
2. `train_fusion` trains the fusion network (`make train-fusion`, which also runs steps 1 and 3).
3. `train_edges` trains the network that sharpens motion boundaries afterwards.
4. `validate_fusion` scores the fusion network (`make results-fusion`).

They use `compositing` for backgrounds and camera effects, `fusion_examples` for the simulated
inputs, `fusion_model` for the two networks in PyTorch, and the optimiser in `muon`.
"""
