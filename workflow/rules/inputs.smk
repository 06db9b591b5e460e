# Videos, estimates and ground truth of any format become HDF5 files of the frames that are used.
from flowpose.settings import DETECTOR
from planning.human36m import locate_raw_positions
from planning.sequence import ASSEMBLY_KEYS, FRAME_KEYS

mediapipe_model = lambda w: sequence(w).as_input(sequence(w).settings.mediapipe_model)
# The files of other tools, or people.h5. Each has a name such as `pose_file`.
estimates = lambda w: sequence(w).source_files("pose", "keypoints")
estimates_for_frames = lambda w: sequence(w).source_files(
    *sequence(w).sources_of_frames
)
labels = lambda w: sequence(w).source_files(w.truth)
raw_positions = lambda w: {
    subject: dataset.as_input(locate_raw_positions(path), dataset.labels)
    for subject, path in config["human36m"]["raw"].items()
}


rule find_people:
    """Track all people with MediaPipe Pose and optical flow, for sequences without estimates."""
    input:
        video=video,
        detector=local(DETECTOR),
        landmarks=mediapipe_model,
    output:
        people=f"{CACHE}/people.h5",
        table=f"{RESULTS}/people.tsv",
        picture=f"{RESULTS}/people.png",
    log:
        f"{LOGS}/find_people.log",
    benchmark:
        f"{LOGS}/find_people.benchmark.tsv"
    wildcard_constraints:
        # Estimates can be the people of an earlier run, whose sequence the config no longer has.
        sequence=any_of(dataset.sequences),
    priority: POSE_PRIORITY
    conda:
        ENVIRONMENT
    threads: threads_of_video
    params:
        # people.tsv names these two as a config does.
        video=lambda w: sequence(w).entry["video"],
        file=lambda w: sequence(w).file("people"),
        settings=lambda w: sequence(w).search_settings,
        allow_nobody=lambda w: sequence(w).allows_nobody,
        content=content(video, mediapipe_model),
        # A new look of people.png is not worth repeating all that follows.
        code=code_digest(
            "find_people.py", without=("flowpose.pose.estimation.overview",)
        ),
    script:
        "../scripts/find_people.py"


rule extract_frames:
    """Decode the frames that are used, cropped and scaled."""
    input:
        large("frames"),
        unpack(estimates_for_frames),
        video=video,
    output:
        kept("frames", f"{CACHE}/frames.h5"),
    log:
        f"{LOGS}/extract_frames.log",
        # The memory that flow jobs reserve depends on it.
        size_px=f"{LOGS}/extract_frames.size",
    benchmark:
        f"{LOGS}/extract_frames.benchmark.tsv"
    priority: in_order
    conda:
        lambda w: environment(sequence(w).environment("keypoints"))
    # With fewer cores than RAFT, this would run for all videos whenever RAFT waits for a core.
    threads: 1 if dataset.keeps("frames") else 4
    params:
        video=lambda w: sequence(w).entry["video"],
        sources=lambda w: sequence(w).sources(*sequence(w).sources_of_frames),
        settings=lambda w: sequence(w).select(*FRAME_KEYS),
        only_with_person=lambda w: sequence(w).settings.estimates.are_tracked,
        fixed_crop=lambda w: sequence(w).has_fixed_crop,
        as_paper=lambda w: sequence(w).is_paper,
        content=content(video, estimates_for_frames),
        code=lambda w: sequence(w).code(
            "extract_frames.py", *sequence(w).sources_of_frames
        ),
    script:
        "../scripts/extract_frames.py"


rule assemble_estimates:
    """The estimated pose and keypoints in the frames that are used, and the sparse flow."""
    input:
        unpack(estimates),
        unpack(lambda w: sequence(w).images_for_estimates),
    output:
        pose=f"{CACHE}/pose_0.h5",
        keypoints=f"{CACHE}/keypoints.h5",
    log:
        f"{LOGS}/assemble_estimates.log",
    priority: POSE_PRIORITY
    conda:
        lambda w: environment(sequence(w).environment("pose", "keypoints"))
    params:
        sources=lambda w: sequence(w).sources("pose", "keypoints"),
        settings=lambda w: sequence(w).select(*ASSEMBLY_KEYS),
        options=lambda w: {
            "fixed_crop": sequence(w).has_fixed_crop,
            "as_paper": sequence(w).is_paper,
            # Only known for Human3.6M, whose videos some users have scaled.
            "calibrated_size": sequence(w).entry.get("calibrated_size"),
        },
        content=content(estimates),
        code=lambda w: sequence(w).code("assemble_estimates.py", "pose", "keypoints"),
    script:
        "../scripts/assemble_estimates.py"


rule assemble_truth:
    """The ground truth of the joints, or that of the flow, in the frames that are used."""
    input:
        unpack(labels),
        frames=lambda w: sequence(w).file("frames") if w.truth == "truth" else [],
        # A true flow without masks needs to know where the person is.
        estimate=lambda w: sequence(w).file("pose_0") if w.truth == "true_flow" else [],
        keypoints=lambda w: (
            sequence(w).file("keypoints") if w.truth == "true_flow" else []
        ),
    output:
        f"{CACHE}/{{truth}}.h5",
    log:
        f"{LOGS}/assemble_{{truth}}.log",
    wildcard_constraints:
        truth="truth|true_flow",
    # Before the flows, so that bad labels are found early.
    priority: 1
    conda:
        lambda w: environment(sequence(w).environment(w.truth))
    params:
        sources=lambda w: sequence(w).sources(w.truth),
        content=content(labels),
        code=lambda w: sequence(w).code(f"assemble_{w.truth}.py", w.truth),
    script:
        "../scripts/assemble_{wildcards.truth}.py"


rule make_labels:
    """The labels of Human3.6M in the format of VideoPose3D, from the original files."""
    input:
        unpack(raw_positions),
    output:
        labels_3d=f"{dataset.labels}/data_3d_h36m.npz",
        labels_2d=f"{dataset.labels}/data_2d_h36m_gt.npz",
    log:
        f"{dataset.labels}/logs/make_labels.log",
    priority: CHECK_PRIORITY
    conda:
        TORCH_ENVIRONMENT
    resources:
        raft_slots=ALL_SLOTS,
    params:
        joints_2d=lambda w: config["human36m"]["joints_2d"],
        content=content(raw_positions),
        code=code_digest("make_labels.py"),
    script:
        "../scripts/make_labels.py"
