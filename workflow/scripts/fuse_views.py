"""Synchronise and calibrate the views of a sequence, and refine one pose against all of them."""

from jobs import job, progress
from flowpose.readers.people import read_tracks
from flowpose.settings import PoseSettings, VideoSettings
from flowpose.storage.pose_file import read_first_estimate, read_pose, read_repairs
from flowpose.types.pose import RefinedPose
from flowpose.views.fuse_views import View, fuse_views
from flowpose.views.output_files import export_calibration, write_fused_pose, write_views_table

with job(snakemake) as provenance:
    inputs, outputs, params = snakemake.input, snakemake.output, snakemake.params
    views = [
        View(
            params.options["names"][n],
            inputs.videos[n],
            VideoSettings(**settings),
            read_first_estimate(inputs.estimates[n], inputs.keypoints[n]),
            RefinedPose(read_pose(inputs.poses[n]), read_repairs(inputs.poses[n])),
            read_tracks(inputs[f"people{n}"]) if inputs.get(f"people{n}") else None,
        )
        for n, settings in enumerate(params.options["views"])
    ]
    # The job's own path of other weights for the network.
    network = inputs.network or params.settings["pose"]["network"]
    fused = fuse_views(
        views,
        PoseSettings(**params.settings["pose"] | {"network": network}),
        height=params.settings["height"],
        offsets=params.settings["offset"],
        calibration=inputs.calibration or None,
        progress=progress(snakemake, "step"),
    )
    write_fused_pose(outputs.pose, fused, provenance)
    write_views_table(outputs.table, fused.views)
    export_calibration(outputs.calibration, fused.views, fused.refined.pose.camera_to_world)
