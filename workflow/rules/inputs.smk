# Videos, estimates and ground truth of any format become HDF5 files of the frames that are used.

FRAMES = f"{CACHE}/frames.h5"
# If frames are made again, so is all that follows from them. The paper's are small, as they are JPEGs.
KEEPS_FRAMES = config["keep"]["frames"] or any(
    method.mode == "paper" for method in dataset.methods.values()
)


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
        sequence=any_of(SEQUENCES),
    priority: POSE_PRIORITY
    conda:
        ENVIRONMENT
    threads: 4
    params:
        # people.tsv names these two as a config does.
        video=lambda w: sequence(w).entry["video"],
        file=lambda w: sequence(w).file("people"),
        settings=search_settings,
        allow_nobody=allows_nobody,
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
        unpack(estimates_for_frames),
        video=video,
    output:
        FRAMES if KEEPS_FRAMES else temp(FRAMES),
    log:
        f"{LOGS}/extract_frames.log",
        # The memory that flow jobs reserve depends on it.
        size_px=f"{LOGS}/extract_frames.size",
    benchmark:
        f"{LOGS}/extract_frames.benchmark.tsv"
    priority: in_order
    conda:
        reader_environment("keypoints")
    # With fewer cores than RAFT, this would run for all videos whenever RAFT waits for a core.
    threads: 1 if KEEPS_FRAMES else 4
    params:
        video=lambda w: sequence(w).entry["video"],
        sources=lambda w: sequence(w).sources(*sequence(w).sources_of_frames),
        settings=lambda w: sequence(w).select("fps", "frames", "crop", "person"),
        only_with_person=lambda w: sequence(w).settings.estimates.are_tracked,
        fixed_crop=has_fixed_crop,
        as_paper=is_paper,
        content=content(video, estimates_for_frames),
        code=lambda w: sequence(w).code(
            "extract_frames.py", *sequence(w).sources_of_frames
        ),
    script:
        "../scripts/extract_frames.py"


rule assemble_estimates:
    """The estimated pose and keypoints in the frames that are used, and the sparse flow."""
    input:
        unpack(source_files("pose", "keypoints")),
        unpack(images_for_estimates),
    output:
        pose=f"{CACHE}/pose_0.h5",
        keypoints=f"{CACHE}/keypoints.h5",
    log:
        f"{LOGS}/assemble_estimates.log",
    priority: POSE_PRIORITY
    conda:
        reader_environment("pose", "keypoints")
    params:
        sources=lambda w: sequence(w).sources("pose", "keypoints"),
        settings=lambda w: sequence(w).select(*ASSEMBLY_KEYS),
        fixed_crop=has_fixed_crop,
        as_paper=is_paper,
        # Only known for Human3.6M, whose videos some users have scaled.
        calibrated_size=lambda w: sequence(w).entry.get("calibrated_size"),
        content=content(source_files("pose", "keypoints")),
        code=code("assemble_estimates.py", "pose", "keypoints"),
    script:
        "../scripts/assemble_estimates.py"


rule extract_crops:
    """Zoomed crops of the person, from the video's own pixels."""
    input:
        video=video,
        estimate=result("pose_0"),
    output:
        kept("frames", f"{CACHE}/crops.h5"),
    log:
        f"{LOGS}/extract_crops.log",
    benchmark:
        f"{LOGS}/extract_crops.benchmark.tsv"
    priority: in_order
    conda:
        ENVIRONMENT
    params:
        fps=fps,
        content=content(video),
        code=code_digest("extract_crops.py"),
    script:
        "../scripts/extract_crops.py"


rule assemble_truth:
    """The ground truth of the joints, in the frames that are used."""
    input:
        unpack(source_files("truth")),
        frames=result("frames"),
    output:
        f"{CACHE}/truth.h5",
    log:
        f"{LOGS}/assemble_truth.log",
    priority: TRUTH_PRIORITY
    conda:
        reader_environment("truth")
    params:
        sources=lambda w: sequence(w).sources("truth"),
        content=content(source_files("truth")),
        code=code("assemble_truth.py", "truth"),
    script:
        "../scripts/assemble_truth.py"


rule assemble_true_flow:
    """The true flow between the frames that are used, if the data set has it."""
    input:
        unpack(source_files("true_flow")),
        estimate=result("pose_0"),
        keypoints=result("keypoints"),
    output:
        kept("flows", f"{CACHE}/true_flow.h5"),
    log:
        f"{LOGS}/assemble_true_flow.log",
    priority: TRUTH_PRIORITY
    conda:
        reader_environment("true_flow")
    params:
        sources=lambda w: sequence(w).sources("true_flow"),
        content=content(source_files("true_flow")),
        code=code("assemble_true_flow.py", "true_flow"),
    script:
        "../scripts/assemble_true_flow.py"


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
