# Videos, estimates and ground truth of any format become HDF5 files of the frames that are used.
# planning/sequence_jobs.py lists the inputs of each rule, and dataset_jobs.py those of the last one.


rule find_people:
    """Track all people with MediaPipe Pose and optical flow, for sequences without estimates."""
    input:
        inputs_of(f"{CACHE}/people.h5"),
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
        **key_and_settings(f"{CACHE}/people.h5"),
    script:
        "../scripts/find_people.py"


rule extract_frames:
    """Decode the frames that are used, cropped and scaled."""
    input:
        inputs_of(f"{CACHE}/frames.h5"),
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
        environment_of(f"{CACHE}/frames.h5")
    # With fewer cores than a network, this would run for all videos while the network waits.
    threads: 1 if dataset.keeps("frames") else 4
    params:
        **key_and_settings(f"{CACHE}/frames.h5"),
    script:
        "../scripts/extract_frames.py"


rule assemble_estimates:
    """The estimated pose and keypoints in the frames that are used, and the sparse flow."""
    input:
        inputs_of(f"{CACHE}/pose_0.h5"),
    output:
        pose=f"{CACHE}/pose_0.h5",
        keypoints=f"{CACHE}/keypoints.h5",
    log:
        f"{LOGS}/assemble_estimates.log",
    priority: POSE_PRIORITY
    conda:
        environment_of(f"{CACHE}/pose_0.h5")
    params:
        **key_and_settings(f"{CACHE}/pose_0.h5"),
    script:
        "../scripts/assemble_estimates.py"


rule assemble_truth:
    """The ground truth of the joints, in the frames that are used."""
    input:
        inputs_of(f"{CACHE}/truth.h5"),
    output:
        f"{CACHE}/truth.h5",
    log:
        f"{LOGS}/assemble_truth.log",
    # Before the flows, so that bad labels are found early.
    priority: 1
    conda:
        environment_of(f"{CACHE}/truth.h5")
    params:
        **key_and_settings(f"{CACHE}/truth.h5"),
    script:
        "../scripts/assemble_truth.py"


rule assemble_true_flow:
    """The ground truth of the flow, for the same frames."""
    input:
        inputs_of(f"{CACHE}/true_flow.h5"),
    output:
        f"{CACHE}/true_flow.h5",
    log:
        f"{LOGS}/assemble_true_flow.log",
    priority: 1
    conda:
        environment_of(f"{CACHE}/true_flow.h5")
    params:
        **key_and_settings(f"{CACHE}/true_flow.h5"),
    script:
        "../scripts/assemble_true_flow.py"


rule make_labels:
    """The labels of Human3.6M in the format of VideoPose3D, from the original files."""
    input:
        inputs_of(f"{dataset.labels}/data_3d_h36m.npz"),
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
        **key_and_settings(f"{dataset.labels}/data_3d_h36m.npz"),
    script:
        "../scripts/make_labels.py"
