# The schema of the config. Error messages show a key's `description`: the values that are allowed.
# `make docs` writes its `meaning` and its default to config/README.md.
# workflow/scripts/planning/configuration.py has the defaults that differ in `mode: paper`.
$schema: https://json-schema.org/draft/2020-12/schema
type: object
additionalProperties: false
required: [dataset, flow]
properties:
  dataset:
    meaning: name of the data set; results are in `results/<dataset>/<sequence>/`
    type: string
    pattern: ^[A-Za-z0-9_][A-Za-z0-9_ -]*$
    description: letters, digits, dashes, underscores and spaces
  results:
    meaning: folder for all results
    type: string
    # Snakemake would read braces as wildcards.
    pattern: ^[^{}]*[^{}/]$
    default: results
    description: a folder, without braces and without a slash at its end
  mode:
    meaning: "`paper` computes what [the authors' code](../docs/paper.md) computes, including its errors"
    enum: [default, paper]
    default: default
    description: default or paper
  cycles:
    meaning: "how often the pose is refined and the flow adapted; 2 with `mode: paper`"
    type: integer
    minimum: 1
    default: 1
    description: a whole number from 1
  windows:
    meaning: >-
      number of jobs for the flow of a long video; RAFT is finetuned for each. It must be 1 with `mode: paper`
    type: integer
    minimum: 1
    default: 1
    description: a whole number from 1
  device:
    meaning: "`cpu`, `cuda`, or `auto` for a GPU if there is one"
    enum: [auto, cpu, cuda]
    default: auto
    description: auto, cpu or cuda
  mediapipe_model:
    meaning: MediaPipe's network for the joints. Its model "heavy" did not improve the refined poses
    $ref: "#/$defs/path"
    default: resources/downloads/mediapipe/mediapipe/modules/pose_landmark/pose_landmark_full.tflite
  allow_missing:
    meaning: "`true` leaves out sequences whose files are missing"
    type: boolean
    default: false
    description: true or false
  ablation:
    meaning: "[variants to compare](#ablation)"
    type: object
    default: {}
    properties: {}
    additionalProperties:
      type: object
      additionalProperties: false
      minProperties: 1
      properties: {compared_with: {}, mode: {}, cycles: {}, flow: {}, pose: {}, paper: {}}
      description: the keys that this variant changes, as in config/ablation.yaml
    description: the name of each variant, and the keys that it changes
  downloads:
    meaning: "[files to download](#downloads)"
    type: object
    default: {}
    propertyNames:
      $ref: "#/$defs/download_name"
    properties:
      # The networks of MediaPipe Pose. The package is not installed.
      mediapipe:
        $ref: "#/$defs/download"
        default:
          requirement: mediapipe==0.10.21
          sha256: 956eb1ebc275c629e61b085b2cab89c3a5b9e93bad1bb107348d98dafb5a4bb5
    additionalProperties: {$ref: "#/$defs/download"}
  keep:
    type: object
    additionalProperties: false
    default: {}
    properties:
      frames:
        meaning: "`false` deletes `frames.h5` and `crops.h5` when the run no longer needs them"
        $ref: "#/$defs/switch"
        default: true
      flows:
        meaning: the same for flows and finetuned weights
        $ref: "#/$defs/switch"
        default: true
  exports:
    meaning: list of [further files](../docs/exports.md) for every sequence
    type: array
    default: []
    items:
      enum: [pose.npz, pose.csv, pose.bvh, pose.trc, pose.c3d, pose.mot, pose.coco.json, openpose, flow/flo, flow/kitti, motion.csv, page.html, overlay.mp4, comparison.html, comparison.mp4]
    description: a list of the names in docs/exports.md
  human36m:
    type: [object, "null"]
    default: null
    additionalProperties: false
    properties:
      folder:
        meaning: the videos of [Human3.6M](../README.md#human36m)
        $ref: "#/$defs/path"
        default: data/h36m
      labels_3d:
        meaning: VideoPose3D's 3D labels
        $ref: "#/$defs/path"
        default: data/h36m/data_3d_h36m.npz
      labels_2d:
        meaning: its 2D labels
        $ref: "#/$defs/path"
        default: data/h36m/data_2d_h36m_gt.npz
      raw:
        meaning: to make both label files, the folder or `.tgz` of each subject's `D3_Positions`
        type: object
        default: {}
        properties: {}
        additionalProperties: {$ref: "#/$defs/path"}
        description: for each subject, the path of a folder or an archive
      joints_2d:
        meaning: 17 or 32 joints in labels made from `raw`
        enum: [17, 32]
        default: 17
        description: 17 or 32
      metro:
        meaning: folder of the poses; `null` uses our network. If the default folder does not exist, the download `metro` is used
        type: [string, "null"]
        description: the path of a folder, or null
        default: metro_estimates_h36m
      dcpose:
        meaning: folder of the keypoints; the same with the download `dcpose`
        $ref: "#/$defs/path"
        default: dcpose_estimates_h36m
      subjects:
        meaning: subjects to use
        type: array
        minItems: 1
        default: [S9, S11]
        items: {enum: [S1, S5, S6, S7, S8, S9, S11]}
        description: a list of S1, S5, S6, S7, S8, S9, S11
      cameras:
        meaning: cameras to use
        type: array
        minItems: 1
        default: ["60457274"]
        items: {enum: ["54138969", "55011271", "58860488", "60457274"]}
        description: "a list of \"54138969\", \"55011271\", \"58860488\", \"60457274\""
      without_shifted:
        meaning: "`true` leaves out three recordings of S9 whose labels are shifted"
        $ref: "#/$defs/switch"
        default: false
  # Before the check, `video`, `videos` and the path of a table in `sequences` are replaced by the
  # sequences that they stand for.
  video:
    meaning: one video, or a folder of images. Set this, `videos`, `sequences` or `human36m`
    type: [string, "null"]
    default: null
    description: the path of a video, or of a folder of images
  videos:
    meaning: a folder of videos
    type: [string, "null"]
    default: null
    description: the path of a folder of videos
  sequences:
    meaning: the name and [keys](#keys-of-a-sequence) of each sequence, or the path of a table
    type: object
    default: {}
    description: the name and the files of each sequence, or the path of a table
    propertyNames:
      $ref: "#/$defs/name"
    properties: {}
    additionalProperties:
      type: object
      additionalProperties: false
      required: [video]
      properties:
        video:
          meaning: a video, or a folder of numbered images
          $ref: "#/$defs/path"
        fps: {$ref: "#/$defs/fps"}
        focal_length: {$ref: "#/$defs/focal_length"}
        intrinsics: {$ref: "#/$defs/intrinsics"}
        height: {$ref: "#/$defs/height"}
        crop: {$ref: "#/$defs/crop"}
        person: {$ref: "#/$defs/person"}
        frames:
          type: object
          additionalProperties: false
          properties:
            first: {$ref: "#/$defs/index"}
            step: {$ref: "#/$defs/step"}
            rate: {$ref: "#/$defs/rate"}
            count: {$ref: "#/$defs/count"}
            start: {$ref: "#/$defs/seconds"}
            end: {$ref: "#/$defs/seconds"}
            width: {$ref: "#/$defs/side"}
            max_side: {$ref: "#/$defs/side"}
        estimates:
          meaning: "`pose` and `keypoints`, each in one of [these formats](../docs/own-estimates.md#formats)"
          type: object
          if:
            anyOf:
              - {required: [pose]}
              - {required: [keypoints], properties: {keypoints: {type: object}}}
          then: {$ref: "#/$defs/estimates"}
          else: {$ref: "#/$defs/estimates_in_short"}
        truth:
          meaning: ground truth of the joints
          $ref: "#/$defs/truth"
          default: {format: none}
        true_flow:
          meaning: ground truth of the flow
          $ref: "#/$defs/true_flow"
        subject:
          meaning: label for the table
          $ref: "#/$defs/text"
        action:
          meaning: label for the table
          $ref: "#/$defs/text"
  fps:
    meaning: frame rate of the recording, for images and slow motion; `frames` then refers to the corrected times
    $ref: "#/$defs/fps"
    default: null
  focal_length:
    meaning: >-
      `1500 px` of the video, or `26 mm` as on 35 mm film. Otherwise it is read from the file, or is 0.85 of
      the image's longer side
    $ref: "#/$defs/focal_length"
    default: null
  intrinsics:
    meaning: >-
      `[fx, fy, cx, cy]` of a calibrated camera, in px of the video as in OpenCV. If set, `focal_length` is not
      used. Human3.6M's sequences have theirs already
    $ref: "#/$defs/intrinsics"
    default: null
  height:
    meaning: the person's height in m, which scales joints, path and speed
    $ref: "#/$defs/height"
    default: null
  crop:
    meaning: "`[x, y, width, height]` in px of the video; `person` follows the person; `null` is the whole image"
    $ref: "#/$defs/crop"
    default: null
  person:
    meaning: "`largest`, or a number in `people.png`"
    $ref: "#/$defs/person"
    default: largest
  frames:
    type: object
    additionalProperties: false
    default: {}
    properties:
      first:
        meaning: the first frame used, counted from 0 at `start`
        $ref: "#/$defs/index"
        default: 1
      step:
        meaning: use every n-th frame; 5 unless `rate` is set
        $ref: "#/$defs/step"
        default: null
      rate:
        meaning: instead of `step`, use about this many frames per second
        $ref: "#/$defs/rate"
        default: null
      count:
        meaning: use at most this many frames
        $ref: "#/$defs/count"
        default: null
      start:
        meaning: start of the part to use, in seconds
        $ref: "#/$defs/seconds"
        default: null
      end:
        meaning: its end
        $ref: "#/$defs/seconds"
        default: null
      width:
        meaning: scale the crop to this width in px
        $ref: "#/$defs/side"
        default: null
      max_side:
        meaning: instead of `width`, scale it down until no side is longer
        $ref: "#/$defs/side"
        default: null
  flow:
    type: object
    additionalProperties: false
    if: {properties: {model: {const: dis}}}
    else: {required: [weights]}
    properties:
      model:
        meaning: >-
          `raft_large`, `raft_small`, or `dis` (dense inverse search), which is much faster and serves the
          pose nearly as well
        enum: [raft_large, raft_small, dis]
        default: raft_large
        description: raft_large, raft_small or dis
      weights:
        meaning: checkpoint of RAFT, from its authors or torchvision; required unless the model is `dis`
        $ref: "#/$defs/path"
      updates:
        meaning: RAFT's updates for each pair of frames; 6 were as accurate in all clips tried
        type: integer
        minimum: 1
        default: 20
        description: a whole number from 1
      passes:
        meaning: "passes over the sequence in each finetuning; 8 with `mode: paper`"
        type: integer
        minimum: 1
        default: 5
        description: a whole number from 1
      precision:
        meaning: "`exact` is float32, `fast` is bfloat16, and `auto` is `fast` where the hardware supports it"
        enum: [auto, exact, fast]
        default: auto
        description: auto, exact or fast
      adaptation:
        meaning: >-
          how [the pose improves the flow](../docs/method.md#adapting-the-flow). `fuse` estimates it again on
          crops of the person. `finetune` also trains RAFT's last layers, and `finetune_all` all of RAFT. `none`
          keeps the flow
        enum: [finetune, finetune_all, fuse, none]
        default: finetune
        description: finetune, finetune_all, fuse or none
  pose_first:
    meaning: >-
      `true` refines the pose against the flow at its joints alone, and makes only the `exports` by default. Dense
      flow, scores and figures are made on request. HDF5 files and logs are in the subfolder `cache`
    $ref: "#/$defs/switch"
    default: false
  pose:
    type: object
    additionalProperties: false
    default: {}
    properties:
      network:
        meaning: whether [our networks](../docs/lifter.md) correct MediaPipe's depth and feet, or a file with other weights for the depth
        type: [boolean, string]
        default: true
        description: true, false, or the path of weights from training/train_lifter.py
      repair:
        meaning: whether left/right swaps and outliers are repaired
        $ref: "#/$defs/switch"
        default: true
      follow_flow:
        meaning: "`false` uses the flow only for the repair and for foot contacts"
        $ref: "#/$defs/switch"
        default: true
      smooth:
        meaning: "`gaussian` or `savitzky_golay` only smooths the estimate, for comparison. It ignores a camera's motion"
        enum: [gaussian, savitzky_golay, null]
        default: null
        description: gaussian, savitzky_golay or null
  # How `mode: paper` refines the pose. Only this mode has these keys.
  paper:
    type: object
    additionalProperties: false
    properties:
      steps:
        meaning: "maximum number of Adam's steps for the pose, with `mode: paper`"
        type: integer
        minimum: 1
        default: 1500
        description: a whole number from 1
      learning_rate:
        meaning: their learning rate
        type: number
        exclusiveMinimum: 0
        default: 1.0e-3
        description: a number above 0
      weights:
        type: object
        additionalProperties: false
        default: {}
        properties:
          prior:
            meaning: weight of the estimate in [the paper's energy](../docs/paper.md#5-pose-optimisation)
            $ref: "#/$defs/weight"
            default: 400
          temporal:
            meaning: weight of the joints' motion
            $ref: "#/$defs/weight"
            default: 300
          bones:
            meaning: weight of changing bone lengths
            $ref: "#/$defs/weight"
            default: 10000
          camera:
            meaning: weight of the camera's motion
            $ref: "#/$defs/weight"
            default: 0.1
          keypoints:
            meaning: weight of the keypoints
            $ref: "#/$defs/weight"
            default: 0.01
          flow:
            meaning: weight of the flow
            $ref: "#/$defs/weight"
            default: 0.01
# workflow/scripts/planning/formats.py adds pose, keypoints, truth and true_flow.
$defs:
  estimates:
    additionalProperties: false
    properties:
      pose: {$ref: "#/$defs/pose"}
      keypoints: {$ref: "#/$defs/keypoints"}
  # The short form, for MediaPipe, and for METRO with keypoints of DCPose.
  estimates_in_short:
    properties:
      format:
        enum: [mediapipe, metro, people]
        description: mediapipe, metro or people
    if: {required: [format], properties: {format: {const: people}}}
    then:
      additionalProperties: false
      required: [file]
      properties:
        format: {}
        file: {$ref: "#/$defs/path"}
    else: {$ref: "#/$defs/other_estimates_in_short"}
  other_estimates_in_short:
    if: {required: [format], properties: {format: {const: metro}}}
    then:
      additionalProperties: false
      required: [file, keypoints]
      properties:
        format: {}
        file: {$ref: "#/$defs/path"}
        keypoints: {$ref: "#/$defs/path"}
    else:
      additionalProperties: false
      required: [file, camera]
      properties:
        format: {}
        file: {$ref: "#/$defs/path"}
        camera: {$ref: "#/$defs/text"}
  download:
    type: object
    additionalProperties: false
    description: "url, with or without sha256; or requirement and sha256; or gdrive; or file and sha256 with url, requirement or both"
    oneOf:
      - {required: [url], propertyNames: {enum: [url, sha256]}}
      - {required: [requirement, sha256], maxProperties: 2}
      - {required: [gdrive], maxProperties: 1}
      - {required: [file, sha256], minProperties: 3, propertyNames: {enum: [file, sha256, url, requirement]}}
    properties:
      file:
        type: string
        pattern: ^\w[\w.-]*$
        description: the name of a file in the archive, without its folder
      url:
        type: string
        pattern: ^https?://[^/]+/.*[^/]$
        description: the address of a file, starting with http:// or https://
      requirement:
        type: string
        pattern: ^[A-Za-z0-9._-]+==[A-Za-z0-9._+-]+$
        description: a package and its exact version, name==version
      gdrive:
        type: string
        pattern: ^[A-Za-z0-9_-]{25,}$
        description: the id of a public folder on Google Drive, which is the last part of its address
      sha256:
        type: string
        pattern: ^[0-9a-f]{64}$
        description: 64 hexadecimal digits
  download_name:
    type: string
    pattern: ^[A-Za-z0-9_][A-Za-z0-9_-]*$
    not: {const: logs}
    description: letters, digits, dashes and underscores; not "logs"
  crop:
    type: [array, string, "null"]
    pattern: ^person$
    minItems: 4
    maxItems: 4
    items: {type: integer, minimum: 0}
    allOf:
      - prefixItems: [{}, {}, {minimum: 1}, {minimum: 1}]
    description: "[x, y, width, height] in whole video px, person, or null"
  person:
    type: [integer, string]
    minimum: 1
    pattern: ^largest$
    description: largest, or a number from 1
  fps:
    type: [number, "null"]
    exclusiveMinimum: 0
    description: a number above 0, or null
  focal_length:
    type: [string, "null"]
    pattern: ^(?=.*[1-9])[0-9]+(\.[0-9]+)? ?(px|mm)$
    description: "a length in px of the video, such as 1500 px; in mm as of 35 mm film, such as 26 mm; or null"
  intrinsics:
    type: [array, "null"]
    minItems: 4
    maxItems: 4
    items: {type: number, exclusiveMinimum: 0}
    description: "[fx, fy, cx, cy] in px of the video, or null"
  height:
    type: [number, "null"]
    minimum: 0.4
    maximum: 2.6
    description: the height of the person in m, from 0.4 to 2.6, or null
  index:
    type: integer
    minimum: 0
    description: a whole number from 0
  step:
    type: [integer, "null"]
    minimum: 1
    description: a whole number from 1, or null
  rate:
    type: [number, "null"]
    exclusiveMinimum: 0
    description: a number above 0, or null
  count:
    type: [integer, "null"]
    minimum: 3
    description: a whole number from 3, or null
  seconds:
    type: [number, "null"]
    minimum: 0
    description: a number from 0, or null
  side:
    type: [integer, "null"]
    minimum: 16
    description: a whole number from 16, or null
  name:
    type: string
    pattern: ^\w[\w. -]*$
    not: {const: mean}
    description: "letters, digits, dots, dashes, underscores and spaces, not starting with a dot, dash or space; not \"mean\""
  path:
    type: string
    minLength: 1
    # Snakemake would read braces as wildcards.
    pattern: ^[^{}]*$
    description: the path of a file, without braces
  folder:
    type: string
    pattern: ^[^{}]*[^{}/]$
    description: the path of a folder, without braces and without a slash at its end
  switch:
    type: boolean
    description: true or false
  weight:
    type: number
    minimum: 0
    description: a number from 0
  text:
    type: string
    minLength: 1
    description: a text
