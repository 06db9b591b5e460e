# Videos and ground truth of any format become HDF5 files of the frames that are used.
from flowpose.settings import DETECTOR, LANDMARKS


rule find_people:
    """Track all people with MediaPipe Pose and optical flow, for estimators without files."""
    input:
        code=code("find_people"),
        settings=settings("sequences/{sequence}/people"),
        video=video,
        detector=DETECTOR,
        landmarks=LANDMARKS,
    output:
        people=f"{SEQUENCE}/people.h5",
        table=f"{SEQUENCE}/people.tsv",
        picture=f"{SEQUENCE}/people.png",
    log:
        f"{LOGS}/find_people.log",
    wildcard_constraints:
        # The sequences in people.tsv read the people.h5 of one that is no longer in the config.
        sequence=sequences_but(dataset.list_former()),
    priority: INPUT_PRIORITY
    conda:
        ENVIRONMENT
    threads: threads_of_video
    script:
        "../scripts/find_people.py"


rule extract_frames:
    """Decode the frames that are used, cropped and scaled. All methods have the same ones."""
    input:
        unpack(lambda w: all_given(dataset[w.sequence].followed_sources.files)),
        code=code("extract_frames"),
        settings=settings("sequences/{sequence}/frames"),
        video=video,
    output:
        intermediate(FRAMES),
    log:
        f"{LOGS}/extract_frames.log",
        # The memory that flow jobs reserve depends on it.
        size_px=locate_size(FRAMES),
    # The pose of an own video needs no frames, and comes first.
    priority: INPUT_PRIORITY - 1
    conda:
        lambda w: environment_of_readers(dataset[w.sequence].followed_sources)
    resources:
        mem_mb=lambda w, attempt: attempt * memory_of_readers(dataset[w.sequence].followed_sources),
    script:
        "../scripts/extract_frames.py"


rule assemble_truth:
    """The ground truth of the joints, in the frames that are used."""
    input:
        unpack(lambda w: all_given(dataset[w.sequence].truth.files)),
        code=code("assemble_truth"),
        settings=settings("sequences/{sequence}/truth"),
        frames=FRAMES,
    output:
        TRUTH,
    log:
        f"{LOGS}/assemble_truth.log",
    priority: INPUT_PRIORITY
    conda:
        lambda w: environment_of_readers(dataset[w.sequence].truth)
    resources:
        mem_mb=lambda w, attempt: attempt * memory_of_readers(dataset[w.sequence].truth),
    script:
        "../scripts/assemble_truth.py"


rule assemble_true_flow:
    """The ground truth of the flow, for the same frames."""
    input:
        unpack(lambda w: all_given(dataset[w.sequence].true_flow.files)),
        code=code("assemble_true_flow"),
        settings=settings("sequences/{sequence}/true_flow"),
        frames=FRAMES,
    output:
        TRUE_FLOW,
    log:
        f"{LOGS}/assemble_true_flow.log",
    priority: INPUT_PRIORITY
    conda:
        ENVIRONMENT
    script:
        "../scripts/assemble_true_flow.py"


if CONFIG.human36m and CONFIG.human36m.raw:

    rule make_labels:
        """The labels of Human3.6M in the format of VideoPose3D, from the original files."""
        input:
            unpack(lambda w: all_given(CONFIG.human36m.locate_raw())),
            code=code("make_labels"),
            settings=settings("labels"),
        output:
            labels_3d=f"{DATASET}/labels/data_3d_h36m.npz",
            labels_2d=f"{DATASET}/labels/data_2d_h36m_gt.npz",
        log:
            f"{DATASET_LOGS}/make_labels.log",
        priority: INPUT_PRIORITY
        conda:
            TORCH_ENVIRONMENT
        resources:
            mem_mb=lambda w, attempt: attempt * 2000,
        script:
            "../scripts/make_labels.py"
