# Videos, estimates and ground truth of any format become HDF5 files of the frames that are used.
include: "functions/inputs.smk"


rule find_people:
    """Track all people with MediaPipe Pose and optical flow, for sequences without estimates."""
    input:
        video=video,
        detector=DETECTOR,
        landmarks=lambda wildcards: given(sequence_of(wildcards).settings.mediapipe_model),
        settings=settings_file(code_of_tracker),
    output:
        people=f"{CACHE}/people.h5",
        table=f"{RESULTS}/people.tsv",
        picture=f"{RESULTS}/people.png",
    log:
        f"{LOGS}/find_people.log",
    benchmark:
        f"{LOGS}/people.benchmark.tsv"
    priority: POSE_PRIORITY
    conda:
        ENVIRONMENT
    threads: threads_of_video
    params:
        fps=setting("fps"),
        frames=by_sequence(searched_frames),
        crop=by_sequence(searched_crop),
        allow_nobody=fact("allows_nobody"),
    script:
        "../scripts/find_people.py"


rule extract_frames:
    """Decode the frames that are used, cropped and scaled."""
    input:
        unpack(PERSON.files),
        video=video,
        settings=settings_file(PERSON.code),
    output:
        kept("frames", f"{CACHE}/frames.h5"),
    log:
        f"{LOGS}/extract_frames.log",
        # The memory that flow jobs reserve depends on it.
        size_px=f"{LOGS}/extract_frames.size",
    benchmark:
        f"{LOGS}/frames.benchmark.tsv"
    priority: in_order
    conda:
        by_sequence(PERSON.environment)
    # With fewer cores than a network, this would run for all videos while the network waits.
    threads: 1 if dataset.keeps("frames") else 4
    params:
        fps=setting("fps"),
        frames=setting("frames"),
        crop=setting("crop"),
        person=setting("person"),
        estimates=PERSON.formats,
        only_with_person=fact("is_tracked"),
        fixed_crop=fact("has_fixed_crop"),
    script:
        "../scripts/extract_frames.py"


rule assemble_estimates:
    """The estimated pose and keypoints in the frames that are used, and the sparse flow."""
    input:
        unpack(ESTIMATES.files),
        unpack(images_for_estimates),
        settings=settings_file(ESTIMATES.code),
    output:
        pose=f"{CACHE}/pose_0.h5",
        keypoints=f"{CACHE}/keypoints.h5",
    log:
        f"{LOGS}/assemble_estimates.log",
    priority: POSE_PRIORITY
    conda:
        by_sequence(ESTIMATES.environment)
    params:
        mode=setting("mode"),
        fps=setting("fps"),
        frames=setting("frames"),
        crop=setting("crop"),
        person=setting("person"),
        focal_length=setting("focal_length"),
        intrinsics=setting("intrinsics"),
        estimates=ESTIMATES.formats,
        fixed_crop=fact("has_fixed_crop"),
        calibrated_size=fact("calibrated_size"),
    script:
        "../scripts/assemble_estimates.py"


rule assemble_truth:
    """The ground truth of the joints, in the frames that are used."""
    input:
        unpack(TRUTH.files),
        frames=shared("frames.h5"),
        settings=settings_file(TRUTH.code),
    output:
        f"{CACHE}/truth.h5",
    log:
        f"{LOGS}/assemble_truth.log",
    # Before the flows, so that bad labels are found early.
    priority: 1
    conda:
        by_sequence(TRUTH.environment)
    params:
        truth=lambda wildcards: TRUTH.formats(wildcards)["truth"],
    script:
        "../scripts/assemble_truth.py"


rule assemble_true_flow:
    """The ground truth of the flow, for the same frames. Without masks, it needs the person."""
    input:
        unpack(TRUE_FLOW.files),
        estimate=shared("pose_0.h5"),
        keypoints=shared("keypoints.h5"),
        settings=settings_file(TRUE_FLOW.code),
    output:
        f"{CACHE}/true_flow.h5",
    log:
        f"{LOGS}/assemble_true_flow.log",
    priority: 1
    conda:
        by_sequence(TRUE_FLOW.environment)
    params:
        true_flow=lambda wildcards: TRUE_FLOW.formats(wildcards).get("true_flow"),
    script:
        "../scripts/assemble_true_flow.py"


if config["human36m"] and config["human36m"]["raw"]:

    rule make_labels:
        """The labels of Human3.6M in the format of VideoPose3D, from the original files."""
        input:
            unpack(raw_positions),
            settings=settings_file(),
        output:
            labels_3d=f"{dataset.labels}/data_3d_h36m.npz",
            labels_2d=f"{dataset.labels}/data_2d_h36m_gt.npz",
        log:
            f"{dataset.labels}/logs/make_labels.log",
        priority: CHECK_PRIORITY
        conda:
            TORCH_ENVIRONMENT
        resources:
            data_check_lock=WHOLE_LOCK,
        params:
            human36m={
                "joints_2d": config["human36m"]["joints_2d"],
                "subjects": list(config["human36m"]["raw"]),
            },
        script:
            "../scripts/make_labels.py"
