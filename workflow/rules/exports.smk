# Files for other tools, made where the config's `exports` lists them, or by name.
from planning.exports import require_package

FOLDERS = ["openpose", "flow/flo", "flow/kitti", "whole_flow/flo", "whole_flow/kitti"]
EXPORTS |= {name: [f"{RESULTS}/{name}"] for name in [*WRITERS, *FOLDERS]}
writer = lambda w: WRITERS[w.export]
kind = lambda w: w.export.partition("/")[0]
# Only the flow of the whole image needs the video again.
whole_video = lambda w: video(w) if kind(w) == "whole_flow" else []


rule export_pose:
    """The pose before and after the method, in one file."""
    input:
        unpack(pose_before_and_after),
        lambda w: require_package(writer(w), w.export, deploys_software(workflow)),
        companion=lambda w: [
            f"{sequence(w).folder}/{name}" for name in [writer(w).companion] if name
        ],
    output:
        f"{RESULTS}/{{export}}",
    log:
        f"{LOGS}/export_pose.{{export}}.log",
    wildcard_constraints:
        export=any_of(name for name in WRITERS if name not in FOLDERS),
    priority: POSE_PRIORITY
    conda:
        lambda w: environment(writer(w).package or "base")
    params:
        writer=lambda w: writer(w).function,
        code=lambda w: code_digest("export_pose.py", writer(w).module),
    script:
        "../scripts/export_pose.py"


rule export_folder:
    """The pose in the format of OpenPose, or the last flow, with a file for each frame."""
    input:
        branch(lambda w: kind(w) != "openpose", then=large("{export}"), otherwise=[]),
        # The first pose also has the numbers of the frames, as frames.h5 may be deleted.
        before=result("pose_0"),
        after=lambda w: poses(w)[-1] if kind(w) == "openpose" else [],
        flow=lambda w: flows(w)[-1] if kind(w) != "openpose" else [],
        video=whole_video,
    output:
        directory(f"{RESULTS}/{{export}}"),
    log:
        f"{LOGS}/export_folder/{{export}}.log",
    wildcard_constraints:
        export=any_of(FOLDERS),
    conda:
        ENVIRONMENT
    resources:
        mem_mb=lambda w, attempt: attempt * 2000,
    params:
        kind=kind,
        format=lambda w: w.export.partition("/")[2],
        fps=lambda w: sequence(w).settings.fps,
        content=content(whole_video),
        code=lambda w: code_digest(f"export_{kind(w)}.py"),
    script:
        "../scripts/export_{params.kind}.py"
