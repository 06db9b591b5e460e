"""Stage 4: the method of "Bootstrapping Human Optical Flow and Pose" (Arko et al., BMVC 2022).

A pretrained flow network is often wrong on fast, thin limbs, and a pose estimator that looks at
single frames jitters. The method uses each estimate to improve the other, on one video and without
any ground truth: the motion of the pose serves as a training target for the flow network, and the
network's new flow tells the pose how each joint has moved.

The steps, in their order:

1. Initial flow. A pretrained network, usually RAFT, estimates the optical flow between consecutive
   frames (`flowpose.flow.estimate_flow`). The initial pose comes from a pose estimator
   (`flowpose.estimates`). Other methods start from these estimates too, so their code is outside
   this package.
2. Targets (`targets`). The motion of the pose's bones is drawn over the flow, as a thick stick
   figure.
3. Finetuning (`finetune`). The network is trained to predict these targets. The subpackage
   `training` has the loss, the training loop and its checkpoints. `user_functions` lets a user add
   terms to the loss, or replace the targets, with the arguments that `supervision` computes.
4. New flow (`estimate_finetuned_flow`). The finetuned network estimates the flow again.
   Outside the limbs and the trunk, the fast mode keeps the earlier flow.
5. Pose refinement (`refine_pose_paper`). Starting from the initial pose, Adam (`optimisation`)
   minimises an objective (`energy`) that makes the joints follow the new flow (read by `sampling`),
   move smoothly, and stay near the initial pose and the detected 2D keypoints. `user_terms` lets a
   user add terms to the objective.
6. Cycles (`cycles`). Steps 2 to 5 are repeated with the refined pose, the new flow and the
   finetuned weights. The last of several cycles leaves out step 5.

`flowpose.bootstrap` chains these steps in Python, and workflow/rules/paper.smk chains them for
Snakemake.

The finetuning has two modes. The exact mode is the authors' recipe, which trains the whole network.
The fast mode takes fewer training steps and trains only part of RAFT, so that a CPU is enough. The
targets and the pose refinement deliberately reproduce the quirks of the authors' code, so that both
programs give the same numbers. docs/reference/authors-code.md describes that code, and numbers its
bugs (B6, B7 and so on).
"""
