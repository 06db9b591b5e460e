"""Convert GVHMR's results for walk.mp4 to walk.npz, a file of flowpose's format `npz`.

Run GVHMR's demo first, and then this script in GVHMR's folder. GVHMR estimates a body mesh, from
which the script computes flowpose's 14 joints in 3D and in the image. The script was written for
GVHMR's commit cb702cd, and has not been tested with the real model.
"""

import numpy as np
import torch
from hmr4d.utils.smplx_utils import make_smplx

names = "r_ankle r_knee r_hip l_hip l_knee l_ankle r_wrist r_elbow r_shoulder"
names += " l_shoulder l_elbow l_wrist neck head"
results = torch.load("outputs/demo/walk/hmr4d_results.pt")
vertices = make_smplx("supermotion")(**results["smpl_params_incam"]).vertices
folder = "hmr4d/utils/body_model"
# Convert the mesh from SMPL-X to SMPL, and regress the joints in camera coordinates, in m.
to_smpl = torch.load(f"{folder}/smplx2smpl_sparse.pt").to_dense()
to_joints = torch.load(f"{folder}/smpl_3dpw14_J_regressor_sparse.pt").to_dense()
xyz = (to_joints @ to_smpl @ vertices).detach().numpy()
# Project the joints into the image with the camera matrix that GVHMR has used.
xyw = xyz @ results["K_fullimg"].mT.numpy()
np.savez("walk.npz", joints=names.split(), joints_2d=xyw[..., :2] / xyw[..., 2:], joints_3d=xyz)
