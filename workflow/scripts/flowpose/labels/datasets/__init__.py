"""Read the labelled joints of data sets.

* `joint_labels`: 3D and 2D joints from a user's npz file, a multi-camera recording, or OpenCap.
* `threedpw`: the joints of 3DPW.
* `h36m_raw`: converts Human3.6M's original files to VideoPose3D's label files, which `h36m_labels`
  reads. `h36m_cameras` and `h36m_names` have the data set's calibration and naming.
"""
