# Videos, estimates and ground truth of any format become HDF5 files of the frames that are used.
rule frames:
    """Decode the frames that are used, cropped and scaled."""
    input:
        video=video_of,
        estimates=files_for_frames,
        images=images_for_frames,
    output:
        kept("frames", f"{RESULTS}/frames.h5"),
    log:
        f"{LOGS}/frames.log",
    priority: 1
    conda:
        ENVIRONMENT
    params:
        video=lambda wildcards: sequence(wildcards)["video"],
        frames=lambda wildcards: sequence(wildcards)["frames"],
        crop=lambda wildcards: sequence(wildcards)["crop"],
        fps=lambda wildcards: sequence(wildcards)["fps"],
        readers=readers_for_frames,
        only_with_person=is_found,
        # True flow does not contain the motion of a crop.
        follow=lambda wildcards: (
            sequence(wildcards)["crop"] == "person"
            and "true_flow" not in sequence(wildcards)
        ),
        jpeg=is_reference,
        content=content_of(video_of, files_for_frames),
        code=lambda wildcards: code_digest(
            "extract_frames.py",
            *(reader["module"] for reader in readers_for_frames(wildcards).values()),
            *["flowpose.pose.person_crop"] * (sequence(wildcards)["crop"] == "person"),
        ),
    script:
        "../scripts/extract_frames.py"


rule truth:
    """The ground truth of the joints, in the frames that are used."""
    input:
        files_of("truth"),
        frames=result("frames.h5"),
    output:
        f"{RESULTS}/truth.h5",
    log:
        f"{LOGS}/truth.log",
    priority: 1
    conda:
        ENVIRONMENT
    params:
        truth=reader_of("truth"),
        content=content_of(files_of("truth")),
        code=code_of("assemble_truth.py", "truth"),
    script:
        "../scripts/assemble_truth.py"


rule true_flow:
    """The true flow between the frames that are used, if the data set has it."""
    input:
        files_of("true_flow"),
        frames=result("frames.h5"),
        # The person, unless there are masks.
        pose=result("pose_0.h5"),
        keypoints=result("keypoints.h5"),
    output:
        kept("flows", f"{RESULTS}/true_flow.h5"),
    log:
        f"{LOGS}/true_flow.log",
    priority: 1
    conda:
        ENVIRONMENT
    params:
        true_flow=reader_of("true_flow"),
        content=content_of(files_of("true_flow")),
        code=code_of("assemble_true_flow.py", "true_flow"),
    script:
        "../scripts/assemble_true_flow.py"


rule estimates:
    """The estimated pose and keypoints, in the frames that are used."""
    input:
        files_of("pose", "keypoints"),
        frames=result("frames.h5"),
    output:
        pose=f"{RESULTS}/pose_0.h5",
        keypoints=f"{RESULTS}/keypoints.h5",
    log:
        f"{LOGS}/estimates.log",
    priority: 1
    conda:
        ENVIRONMENT
    params:
        pose=reader_of("pose"),
        keypoints=reader_of("keypoints"),
        focal_length=lambda wildcards: sequence(wildcards)["focal_length"],
        content=content_of(files_of("pose", "keypoints")),
        code=code_of("assemble_estimates.py", "pose", "keypoints"),
    script:
        "../scripts/assemble_estimates.py"


rule people:
    """Everybody in the video, as MediaPipe Pose sees them, for sequences without estimates."""
    input:
        video=video_of,
        detector=DETECTOR,
        landmarks=mediapipe_model,
        onnx=onnx_model,
    output:
        people=f"{RESULTS}/people.h5",
        table=f"{RESULTS}/people.tsv",
        picture=f"{RESULTS}/people.png",
        images=kept("frames", f"{RESULTS}/images.h5"),
    log:
        f"{LOGS}/people.log",
    wildcard_constraints:
        # Estimates can be the people of an earlier run, whose sequence the config no longer has.
        sequence=any_of(SEQUENCES),
    priority: 1
    conda:
        ENVIRONMENT
    threads: 4
    params:
        video=lambda wildcards: sequence(wildcards)["video"],
        frames=lambda wildcards: {
            key: value
            for key, value in sequence(wildcards)["frames"].items()
            if key not in ("count", "width", "max_side")
        },
        # The crop around the person is computed from these people.
        crop=lambda wildcards: (
            None
            if sequence(wildcards)["crop"] == "person"
            else sequence(wildcards)["crop"]
        ),
        fps=lambda wildcards: sequence(wildcards)["fps"],
        content=content_of(video_of, mediapipe_model, onnx_model),
        code=code_digest("find_people.py"),
    script:
        "../scripts/find_people.py"


rule labels:
    """The labels of Human3.6M in the format of VideoPose3D, from the original files."""
    input:
        lambda wildcards: [
            given(path, LABELS) for path in raw_files(config["human36m"]["raw"])
        ],
    output:
        labels_3d=f"{LABELS}/data_3d_h36m.npz",
        labels_2d=f"{LABELS}/data_2d_h36m_gt.npz",
    log:
        f"{LABELS}/logs/labels.log",
    conda:
        ENVIRONMENT
    params:
        raw=lambda wildcards: config["human36m"]["raw"],
        joints_2d=lambda wildcards: config["human36m"]["joints_2d"],
        content=lambda wildcards: digest(raw_files(config["human36m"]["raw"])),
        code=code_digest("make_labels.py"),
    script:
        "../scripts/make_labels.py"
