"""Rule true_flow: the true flow of a data set, for the frames that are used."""

from jobs import job, read_input
from flowpose.flow.limbs import draw_person_masks
from flowpose.io.frames_file import read_header
from flowpose.io.pose_file import read_keypoints, read_pose
from flowpose.io.true_flow_file import write_true_flow
from flowpose.types.ground_truth import GroundTruthFlow

with job(snakemake) as provenance:
    inputs = snakemake.input
    files = read_input(snakemake.params.true_flow)
    header = read_header(inputs.frames)
    pose, keypoints = read_pose(inputs.pose), read_keypoints(inputs.keypoints)
    rendered_masks = draw_person_masks(pose, keypoints, header.view.size[::-1])
    write_true_flow(
        snakemake.output[0],
        (
            GroundTruthFlow(flow, rendered_masks[t] if person is None else person, occluded)
            for t, (flow, person, occluded) in enumerate(files.iter_pairs(header))
        ),
        provenance,
    )
