# `make video`: everybody in a video. Each step has one file for all people, so the plan need not know them.
#
#     people.h5 -> poses.h5 -> flow.h5 -> the page, and the exports
SCENE = f"{SEQUENCE}/scene"
POSES = f"{SCENE}/poses.h5"


rule run_model_on_people:
    """A user's pose model in the boxes of each person."""
    input:
        code=code("run_model_on_people"),
        settings=settings("sequences/{sequence}/models/{model}"),
        count_of_people=settings("people"),
        weights=lambda w: given(pose_model(w).weights),
        people=f"{SEQUENCE}/people.h5",
        video=video,
    output:
        f"{SCENE}/models/{{model}}.h5",
    log:
        f"{LOGS}/run_model_on_people.{{model}}.log",
    priority: INPUT_PRIORITY
    conda:
        environment_of_pose_model
    threads: threads_of_video
    resources:
        gpu=gpus_of_pose_model,
        mem_mb=lambda w, attempt: attempt * USER_MODEL_MB,
        runtime=minutes(120),
    script:
        "../scripts/video/run_model_on_people.py"


rule refine_people:
    """Everybody's initial and refined pose. If one fails, that is only a warning."""
    input:
        unpack(lambda w: all_given(estimates_of_scene(w).files)),
        code=code("refine_people"),
        settings=settings("sequences/{sequence}/scene/poses"),
        count_of_people=settings("people"),
        refinement=lambda w: settings(f"refinements/{part_of_scene('refinement')}"),
        lifter=lambda w: lifter(part_of_scene("refinement")),
        people=f"{SEQUENCE}/people.h5",
        video=video,
    output:
        POSES,
    log:
        f"{LOGS}/refine_people.log",
    priority: INPUT_PRIORITY
    conda:
        lambda w: environment_of_readers(estimates_of_scene(w))
    resources:
        mem_mb=lambda w, attempt: attempt * memory_of_readers(estimates_of_scene(w)),
    script:
        "../scripts/video/refine_people.py"


rule export_people:
    """A folder for each person, with their pose in the world frame that all share."""
    input:
        code=code("export_people"),
        settings=settings("pose_exports"),
        poses=POSES,
    output:
        directory(f"{SCENE}/people"),
    log:
        f"{LOGS}/export_people.log",
    priority: INPUT_PRIORITY
    conda:
        ENVIRONMENT
    script:
        "../scripts/video/export_people.py"


rule estimate_video_flow:
    """The flow of the whole image: a small one for the page, or that of every pair for an export."""
    input:
        unpack(lambda w: pretrained(part_of_scene("flow"))),
        code=code("estimate_video_flow"),
        settings=settings("sequences/{sequence}/scene/{extent}"),
        network=lambda w: settings(f"flows/{part_of_scene('flow')}"),
        poses=POSES,
        video=video,
    output:
        f"{SCENE}/{{extent,flow|whole_flow}}.h5",
    log:
        f"{LOGS}/estimate_video_flow.{{extent}}.log",
    conda:
        lambda w: environment_of_flow(part_of_scene("flow"))
    threads: threads_of_video
    resources:
        gpu=lambda w: gpus_of_flow(part_of_scene("flow")),
        mem_mb=lambda w, attempt: attempt * memory_of_video_flow(),
        runtime=minutes(240),
    script:
        "../scripts/video/estimate_video_flow.py"


rule export_video_flow:
    """That flow at the video's size, with a file for each pair of frames."""
    input:
        code=code("export_video_flow"),
        settings=settings("sequences/{sequence}/scene/whole_flow"),
        flow=f"{SCENE}/whole_flow.h5",
    output:
        directory(f"{SCENE}/whole_flow/{{format,flo|kitti}}"),
    log:
        f"{LOGS}/export_video_flow.{{format}}.log",
    conda:
        ENVIRONMENT
    script:
        "../scripts/video/export_video_flow.py"


rule draw_scene:
    """The page with everybody's pose, the flow, a 3D view and the angles."""
    input:
        code=code("draw_scene"),
        settings=settings("sequences/{sequence}/scene/flow"),
        poses=POSES,
        flow=f"{SCENE}/flow.h5",
        video=video,
    output:
        f"{SCENE}/page.html",
        f"{SCENE}/page.mp4",
    log:
        f"{LOGS}/draw_scene.log",
    conda:
        ENVIRONMENT
    threads: threads_of_video
    script:
        "../scripts/video/draw_scene.py"


use rule draw_scene as draw_scene_overlay with:
    output:
        f"{SCENE}/overlay.mp4",
    log:
        f"{LOGS}/draw_scene_overlay.log",


rule video:
    """Like `all`. But a rule with a command always runs, so the pages are named every time."""
    input:
        lambda w: list_targets(),
    log:
        f"{DATASET_LOGS}/video.log",
    localrule: True
    conda:
        ENVIRONMENT
    shell:
        "true"
