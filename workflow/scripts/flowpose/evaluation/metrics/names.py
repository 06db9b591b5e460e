"""The names of all metrics, for validating the config key `metrics`.

The list repeats the names that `pose` and `flow` define, because Snakemake validates the config in
an environment that may lack NumPy, and so cannot import those modules.
"""

# The metrics whose names the literature uses for whole frames, with their names within a crop.
CROP_METRICS = {
    "epe_everywhere_px": "crop_epe_px",
    "epe_matched_px": "crop_epe_matched_px",
    "epe_unmatched_px": "crop_epe_unmatched_px",
    "epe_below_1_percent": "crop_epe_below_1_percent",
    "epe_below_3_percent": "crop_epe_below_3_percent",
    "epe_below_5_percent": "crop_epe_below_5_percent",
    "fl_percent": "crop_fl_percent",
}
METRIC_NAMES = [
    "mpjpe_mm",
    "pa_mpjpe_mm",
    "n_mpjpe_mm",
    "accel_mm",
    "accel_m_s2",
    "path_mm",
    "pck_150_percent",
    "auc_150_percent",
    "flexion_deg",
    "motion_px",
    "error_2d_px",
    "pck_2d_percent",
    "pose_detections_px",
    "bone_sd_mm",
    "pose_accel_m_s2",
    "pose_jerk_m_s3",
    "mpjpe_reference",
    "epe_person_px",
    "epe_border_px",
    "epe_background_px",
    "epe_everywhere_px",
    "epe_matched_px",
    "epe_unmatched_px",
    "epe_below_1_percent",
    "epe_below_3_percent",
    "epe_below_5_percent",
    "fl_percent",
    "epe_px",
    "photometric_error",
    "epe_reference",
    "pose_flow_px",
    *CROP_METRICS.values(),
]
