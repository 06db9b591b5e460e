"""The image size, focal lengths and principal point of each of Human3.6M's four cameras.

They are separate from the rest of the calibration in `h36m_cameras`, because Snakemake imports this
module while it plans the jobs, so it must not import third-party packages.
"""

# For each camera: width and height of its videos, and fx, fy, cx, cy; all in px.
INTRINSICS = {
    "54138969": ((1000, 1002), (1145.0494, 1143.7811, 512.5415, 515.4515)),
    "55011271": ((1000, 1000), (1149.6757, 1147.5917, 508.84863, 508.0649)),
    "58860488": ((1000, 1000), (1149.1407, 1148.799, 519.81586, 501.40265)),
    "60457274": ((1000, 1002), (1145.5114, 1144.7739, 514.9682, 501.88202)),
}
