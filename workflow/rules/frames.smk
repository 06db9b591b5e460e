# Frame extraction: a video, or a folder of images, becomes one HDF5 file.
from planning.cost import locate_extent


rule extract_frames:
    """Decode, crop and scale the selected frames of a video. All methods share these frames."""
    input:
        unpack(lambda w: all_given(dataset[w.sequence].followed_sources.files)),
        code=code("frames/extract_frames"),
        settings=settings("sequences/{sequence}/frames"),
        video=video,
        trigger=run_if_missing(FRAMES),
    output:
        FRAMES,
    log:
        f"{LOGS}/extract_frames.log",
        # The size and the number of the frames as text, for the resources of the flow jobs.
        size_px=locate_extent(FRAMES),
    priority: INPUT_PRIORITY
    conda:
        ENVIRONMENT
    resources:
        mem_mb=per_attempt(READER_MB),
        runtime=short_minutes,
    message:
        announce("{sequence}: extracting the frames")
    script:
        "../scripts/stages/extract_frames.py"
