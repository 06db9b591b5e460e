"""Rule true_flow: the true flow of a data set, for the frames that are used."""

from jobs import job, read_part
from flowpose.adaptation.body import draw_person_masks
from flowpose.flow.true_flow_file import TrueField, write_true_flow
from flowpose.pose.pose_file import read_keypoints, read_pose
from flowpose.video.frames_file import read_header

with job(snakemake) as provenance:
    inputs = snakemake.input
    files = read_part(snakemake.params.true_flow)
    header = read_header(inputs.frames)
    pose, keypoints = read_pose(inputs.pose), read_keypoints(inputs.keypoints)
    drawn = draw_person_masks(pose, keypoints, header.view.size[::-1])
    write_true_flow(
        snakemake.output[0],
        (
            TrueField(flow, drawn[t] if person is None else person, occluded)
            for t, (flow, person, occluded) in enumerate(files.of_pairs(header))
        ),
        provenance,
    )
