"""Rule true_flow: the true flow of a data set, for the frames that are used."""

from jobs import job, read_part
from flowpose.adaptation.body import Body
from flowpose.flow.true_flow_file import TrueField, write_true_flow
from flowpose.pose.pose_file import read_keypoints, read_pose
from flowpose.video.frames_file import read_header

with job(snakemake) as provenance:
    inputs = snakemake.input
    files = read_part(snakemake.params.true_flow)
    header = read_header(inputs.frames)
    size = header.view.size[::-1]
    # Without masks, the person is the body at the detected joints.
    keypoints = read_keypoints(inputs.keypoints)
    pose = read_pose(inputs.pose).with_detections(keypoints.joints_2d, keypoints.weights())
    body = Body(pose)
    write_true_flow(
        snakemake.output[0],
        (
            TrueField(flow, body.drawing(t, size)[0] >= 0 if person is None else person, occluded)
            for t, (flow, person, occluded) in enumerate(files.of_pairs(header))
        ),
        provenance,
    )
