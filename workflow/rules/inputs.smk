# Videos, estimates and ground truth of any format become HDF5 files of the frames that are used.
rule frames:
    """Decode the frames that are used, cropped and scaled."""
    input:
        video=video,
        estimates=estimates_for_frames,
    output:
        kept("frames", f"{CACHE}/frames.h5"),
    log:
        f"{LOGS}/frames.log",
    benchmark:
        f"{LOGS}/frames.benchmark.tsv"
    conda:
        reader_environment("keypoints")
    params:
        video=lambda w: sequence(w).entry["video"],
        fps=lambda w: sequence(w).entry["fps"],
        choice=frame_choice,
        jpeg=is_paper,
        content=lambda w: content(video(w), estimates_for_frames(w)),
        code=lambda w: code_digest(
            "extract_frames.py",
            *(reader["module"] for reader in sequence(w).frame_readers().values()),
            *crop_modules(w),
        ),
    script:
        "../scripts/extract_frames.py"


rule truth:
    """The ground truth of the joints, in the frames that are used."""
    input:
        lambda w: sequence(w).files("truth"),
        frames=result("frames.h5"),
    output:
        f"{CACHE}/truth.h5",
    log:
        f"{LOGS}/truth.log",
    priority: TRUTH_PRIORITY
    conda:
        reader_environment("truth")
    params:
        truth=lambda w: sequence(w).reader("truth"),
        content=lambda w: content(sequence(w).files("truth")),
        code=lambda w: code_digest(
            "assemble_truth.py", *sequence(w).reader_modules("truth")
        ),
    script:
        "../scripts/assemble_truth.py"


rule true_flow:
    """The true flow between the frames that are used, if the data set has it."""
    input:
        lambda w: sequence(w).files("true_flow"),
        frames=result("frames.h5"),
        # The person, unless there are masks.
        pose=result("pose_0.h5"),
        keypoints=result("keypoints.h5"),
    output:
        kept("flows", f"{CACHE}/true_flow.h5"),
    log:
        f"{LOGS}/true_flow.log",
    priority: TRUTH_PRIORITY
    conda:
        ENVIRONMENT
    params:
        true_flow=lambda w: sequence(w).reader("true_flow"),
        content=lambda w: content(sequence(w).files("true_flow")),
        code=lambda w: code_digest(
            "assemble_true_flow.py", *sequence(w).reader_modules("true_flow")
        ),
    script:
        "../scripts/assemble_true_flow.py"


rule estimates:
    """The estimated pose and keypoints in the frames that are used, and the sparse flow."""
    input:
        lambda w: sequence(w).files("pose", "keypoints"),
        unpack(images_for_estimates),
    output:
        pose=f"{CACHE}/pose_0.h5",
        keypoints=f"{CACHE}/keypoints.h5",
    log:
        f"{LOGS}/estimates.log",
    priority: POSE_PRIORITY
    conda:
        reader_environment("pose", "keypoints")
    params:
        pose=lambda w: sequence(w).reader("pose"),
        keypoints=lambda w: sequence(w).reader("keypoints"),
        video=lambda w: sequence(w).entry["video"],
        fps=lambda w: sequence(w).entry["fps"],
        choice=lambda w: frame_choice(w) if uses_people_file(w) else None,
        paper=is_paper,
        compact=stores_compactly,
        focal_length=lambda w: sequence(w).entry["focal_length"],
        intrinsics=lambda w: sequence(w).entry["intrinsics"],
        # Only known for Human3.6M, whose videos some users have scaled.
        calibrated_size=lambda w: sequence(w).entry.get("calibrated_size"),
        allow_nobody=allows_nobody,
        content=lambda w: content(sequence(w).files("pose", "keypoints")),
        code=lambda w: code_digest(
            "assemble_estimates.py",
            *sequence(w).reader_modules("pose", "keypoints"),
            *crop_modules(w),
        ),
    script:
        "../scripts/assemble_estimates.py"


rule people:
    """Track all people with MediaPipe Pose and optical flow, for sequences without estimates."""
    input:
        video=video,
        detector=DETECTOR,
        landmarks=mediapipe_model,
    output:
        people=f"{CACHE}/people.h5",
        table=f"{RESULTS}/people.tsv",
        picture=f"{RESULTS}/people.png",
    log:
        f"{LOGS}/people.log",
    benchmark:
        f"{LOGS}/people.benchmark.tsv"
    wildcard_constraints:
        # Estimates can be the people of an earlier run, whose sequence the config no longer has.
        sequence=any_of(SEQUENCES),
    priority: POSE_PRIORITY
    conda:
        ENVIRONMENT
    threads: 4
    params:
        video=lambda w: sequence(w).entry["video"],
        frames=lambda w: {
            key: value
            for key, value in sequence(w).entry["frames"].items()
            if key not in ("count", "width", "max_side")
        },
        # The crop around the person is computed from these people.
        crop=lambda w: None if crops_to_person(w) else sequence(w).entry["crop"],
        fps=lambda w: sequence(w).entry["fps"],
        allow_nobody=allows_nobody,
        content=lambda w: content(video(w), mediapipe_model(w)),
        code=code_digest("find_people.py"),
    script:
        "../scripts/find_people.py"


rule labels:
    """The labels of Human3.6M in the format of VideoPose3D, from the original files."""
    input:
        lambda w: [
            dataset.as_input(path, LABELS)
            for path in raw_files(config["human36m"]["raw"])
        ],
    output:
        labels_3d=f"{LABELS}/data_3d_h36m.npz",
        labels_2d=f"{LABELS}/data_2d_h36m_gt.npz",
    log:
        f"{LABELS}/logs/labels.log",
    conda:
        TORCH_ENVIRONMENT
    params:
        raw=lambda w: config["human36m"]["raw"],
        joints_2d=lambda w: config["human36m"]["joints_2d"],
        content=lambda w: digest_files(raw_files(config["human36m"]["raw"])),
        code=code_digest("make_labels.py"),
    script:
        "../scripts/make_labels.py"
