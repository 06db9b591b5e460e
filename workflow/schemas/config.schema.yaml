# `make docs` generates this file for editors. No run reads it.
$schema: https://json-schema.org/draft/2020-12/schema
$defs:
  Download:
    additionalProperties: false
    description: Where a file or a folder is downloaded from (config/README.md, Downloads).
    properties:
      file:
        anyOf:
        - pattern: ^\w[\w.-]*$
          type: string
        - type: 'null'
        default: null
      url:
        anyOf:
        - pattern: ^https?://[^/]+/.*[^/]$
          type: string
        - type: 'null'
        default: null
      requirement:
        anyOf:
        - pattern: ^[\w.-]+==[\w.+-]+$
          type: string
        - type: 'null'
        default: null
      gdrive:
        anyOf:
        - pattern: ^[\w-]{25,}$
          type: string
        - type: 'null'
        default: null
      folder:
        anyOf:
        - pattern: ^[^{}]*[^{}/]$
          type: string
        - type: 'null'
        default: null
      sha256:
        anyOf:
        - pattern: ^[0-9a-f]{64}$
          type: string
        - type: 'null'
        default: null
    type: object
  EstimateSettings:
    anyOf:
    - additionalProperties: false
      description: Other tools' models or files. What is left out comes from MediaPipe.
      properties:
        pose:
          anyOf:
          - additionalProperties: false
            properties:
              format:
                const: mediapipe
                type: string
              file:
                pattern: ^([^{}]|\{\w+\})+$
                type: string
              camera:
                minLength: 1
                type: string
              frames:
                anyOf:
                - additionalProperties: false
                  description: 'Which frames of the video a file has: its number n is the frame `first
                    + n * step`.'
                  properties:
                    first:
                      default: 0
                      type: integer
                    step:
                      default: 1
                      minimum: 1
                      type: integer
                  type: object
                - type: 'null'
                default: null
            required:
            - format
            - file
            - camera
            type: object
          - additionalProperties: false
            properties:
              format:
                const: metro
                type: string
              file:
                pattern: ^([^{}]|\{\w+\})+$
                type: string
              frames:
                anyOf:
                - additionalProperties: false
                  description: 'Which frames of the video a file has: its number n is the frame `first
                    + n * step`.'
                  properties:
                    first:
                      default: 0
                      type: integer
                    step:
                      default: 1
                      minimum: 1
                      type: integer
                  type: object
                - type: 'null'
                default: null
            required:
            - format
            - file
            type: object
          - additionalProperties: false
            properties:
              format:
                const: model
                type: string
              file:
                pattern: ^([^{}]|\{\w+\})+$
                type: string
              axes:
                anyOf:
                - enum:
                  - camera
                  - crop
                  - world
                  type: string
                - type: 'null'
                default: null
            required:
            - format
            - file
            type: object
          - additionalProperties: false
            properties:
              format:
                const: none
                type: string
            required:
            - format
            type: object
          - additionalProperties: false
            properties:
              format:
                const: npz
                type: string
              file:
                pattern: ^([^{}]|\{\w+\})+$
                type: string
              frames:
                anyOf:
                - additionalProperties: false
                  description: 'Which frames of the video a file has: its number n is the frame `first
                    + n * step`.'
                  properties:
                    first:
                      default: 0
                      type: integer
                    step:
                      default: 1
                      minimum: 1
                      type: integer
                  type: object
                - type: 'null'
                default: null
              axes:
                anyOf:
                - enum:
                  - camera
                  - crop
                  - world
                  type: string
                - type: 'null'
                default: null
            required:
            - format
            - file
            type: object
          - additionalProperties: false
            properties:
              format:
                const: people
                type: string
              file:
                pattern: ^([^{}]|\{\w+\})+$
                type: string
            required:
            - format
            - file
            type: object
          - additionalProperties: false
            properties:
              format:
                const: people_3dpw
                type: string
              file:
                pattern: ^([^{}]|\{\w+\})+$
                type: string
              labels:
                pattern: ^([^{}]|\{\w+\})+$
                type: string
              person_id:
                minimum: 0
                type: integer
            required:
            - format
            - file
            - labels
            - person_id
            type: object
          - additionalProperties: false
            properties:
              format:
                const: phalp
                type: string
              file:
                pattern: ^([^{}]|\{\w+\})+$
                type: string
              frames:
                anyOf:
                - additionalProperties: false
                  description: 'Which frames of the video a file has: its number n is the frame `first
                    + n * step`.'
                  properties:
                    first:
                      default: 0
                      type: integer
                    step:
                      default: 1
                      minimum: 1
                      type: integer
                  type: object
                - type: 'null'
                default: null
              axes:
                anyOf:
                - enum:
                  - camera
                  - crop
                  - world
                  type: string
                - type: 'null'
                default: null
            required:
            - format
            - file
            type: object
          - additionalProperties: false
            properties:
              format:
                const: trc
                type: string
              file:
                pattern: ^([^{}]|\{\w+\})+$
                type: string
              frames:
                anyOf:
                - additionalProperties: false
                  description: 'Which frames of the video a file has: its number n is the frame `first
                    + n * step`.'
                  properties:
                    first:
                      default: 0
                      type: integer
                    step:
                      default: 1
                      minimum: 1
                      type: integer
                  type: object
                - type: 'null'
                default: null
              axes:
                anyOf:
                - enum:
                  - camera
                  - crop
                  - world
                  type: string
                - type: 'null'
                default: null
            required:
            - format
            - file
            type: object
          - additionalProperties: false
            properties:
              format:
                const: videopose3d
                type: string
              file:
                pattern: ^([^{}]|\{\w+\})+$
                type: string
              frames:
                anyOf:
                - additionalProperties: false
                  description: 'Which frames of the video a file has: its number n is the frame `first
                    + n * step`.'
                  properties:
                    first:
                      default: 0
                      type: integer
                    step:
                      default: 1
                      minimum: 1
                      type: integer
                  type: object
                - type: 'null'
                default: null
              axes:
                anyOf:
                - enum:
                  - camera
                  - crop
                  - world
                  type: string
                - type: 'null'
                default: null
            required:
            - format
            - file
            type: object
          - additionalProperties: false
            description: A function that estimates a pose, keypoints or both (docs/own-model.md).
            properties:
              model:
                description: the function that builds the model, such as `my_model.py:build`
                pattern: ^[^{}]+\.py:\w+$
                type: string
              skeleton:
                anyOf:
                - enum:
                  - coco17
                  - h36m17
                  - smpl24
                  - metro14
                  - mediapipe33
                  type: string
                - items:
                    minLength: 1
                    type: string
                  minItems: 1
                  type: array
                description: the name of a skeleton, or [of each joint](own-estimates.md#from-any-other-tool)
              axes:
                anyOf:
                - enum:
                  - camera
                  - crop
                  - world
                  type: string
                - type: 'null'
                default: null
                description: the [axes](own-estimates.md#axes) of a pose
              boxes:
                default: false
                description: '`true` also gives the model [the person''s box](#boxes) in each frame'
                type: boolean
              only_used_frames:
                default: false
                description: '`true` gives it only the frames that the config''s key `frames` selects'
                type: boolean
              gpu:
                default: true
                description: '`false` runs it on the CPU, and leaves the GPU to other jobs'
                type: boolean
              weights:
                anyOf:
                - pattern: ^[^{}]+$
                  type: string
                - type: 'null'
                default: null
                description: a file or a folder. It is passed as `build(device, weights)`
              files:
                default: []
                description: further files or folders that the model reads
                items:
                  pattern: ^[^{}]+$
                  type: string
                type: array
              conda:
                anyOf:
                - pattern: ^[^{}]+$
                  type: string
                - type: 'null'
                default: null
                description: the file of [its own environment](#an-environment-of-its-own)
            required:
            - model
            - skeleton
            type: object
          - type: 'null'
          default: null
          description: 'the 3D pose: [a model](../docs/own-model.md), or a file in one of [these formats](../docs/own-estimates.md#formats).
            Paths may have [placeholders](#estimates-of-many-sequences), such as `{sequence}`'
        keypoints:
          anyOf:
          - additionalProperties: false
            properties:
              format:
                const: coco
                type: string
              file:
                pattern: ^([^{}]|\{\w+\})+$
                type: string
              frames:
                anyOf:
                - additionalProperties: false
                  description: 'Which frames of the video a file has: its number n is the frame `first
                    + n * step`.'
                  properties:
                    first:
                      default: 0
                      type: integer
                    step:
                      default: 1
                      minimum: 1
                      type: integer
                  type: object
                - type: 'null'
                default: null
            required:
            - format
            - file
            type: object
          - additionalProperties: false
            properties:
              format:
                const: dcpose
                type: string
              file:
                pattern: ^([^{}]|\{\w+\})+$
                type: string
              frames:
                anyOf:
                - additionalProperties: false
                  description: 'Which frames of the video a file has: its number n is the frame `first
                    + n * step`.'
                  properties:
                    first:
                      default: 0
                      type: integer
                    step:
                      default: 1
                      minimum: 1
                      type: integer
                  type: object
                - type: 'null'
                default: null
            required:
            - format
            - file
            type: object
          - additionalProperties: false
            properties:
              format:
                const: mediapipe
                type: string
              file:
                pattern: ^([^{}]|\{\w+\})+$
                type: string
              camera:
                minLength: 1
                type: string
              frames:
                anyOf:
                - additionalProperties: false
                  description: 'Which frames of the video a file has: its number n is the frame `first
                    + n * step`.'
                  properties:
                    first:
                      default: 0
                      type: integer
                    step:
                      default: 1
                      minimum: 1
                      type: integer
                  type: object
                - type: 'null'
                default: null
            required:
            - format
            - file
            - camera
            type: object
          - additionalProperties: false
            properties:
              format:
                const: mmpose
                type: string
              file:
                pattern: ^([^{}]|\{\w+\})+$
                type: string
              frames:
                anyOf:
                - additionalProperties: false
                  description: 'Which frames of the video a file has: its number n is the frame `first
                    + n * step`.'
                  properties:
                    first:
                      default: 0
                      type: integer
                    step:
                      default: 1
                      minimum: 1
                      type: integer
                  type: object
                - type: 'null'
                default: null
            required:
            - format
            - file
            type: object
          - additionalProperties: false
            properties:
              format:
                const: model
                type: string
              file:
                pattern: ^([^{}]|\{\w+\})+$
                type: string
            required:
            - format
            - file
            type: object
          - additionalProperties: false
            properties:
              format:
                const: movement
                type: string
              file:
                pattern: ^([^{}]|\{\w+\})+$
                type: string
              frames:
                anyOf:
                - additionalProperties: false
                  description: 'Which frames of the video a file has: its number n is the frame `first
                    + n * step`.'
                  properties:
                    first:
                      default: 0
                      type: integer
                    step:
                      default: 1
                      minimum: 1
                      type: integer
                  type: object
                - type: 'null'
                default: null
            required:
            - format
            - file
            type: object
          - additionalProperties: false
            properties:
              format:
                const: npz
                type: string
              file:
                pattern: ^([^{}]|\{\w+\})+$
                type: string
              frames:
                anyOf:
                - additionalProperties: false
                  description: 'Which frames of the video a file has: its number n is the frame `first
                    + n * step`.'
                  properties:
                    first:
                      default: 0
                      type: integer
                    step:
                      default: 1
                      minimum: 1
                      type: integer
                  type: object
                - type: 'null'
                default: null
            required:
            - format
            - file
            type: object
          - additionalProperties: false
            properties:
              format:
                const: openpose
                type: string
              folder:
                pattern: ^([^{}]|\{\w+\})*([^{}/]|\{\w+\})$
                type: string
              frames:
                anyOf:
                - additionalProperties: false
                  description: 'Which frames of the video a file has: its number n is the frame `first
                    + n * step`.'
                  properties:
                    first:
                      default: 0
                      type: integer
                    step:
                      default: 1
                      minimum: 1
                      type: integer
                  type: object
                - type: 'null'
                default: null
            required:
            - format
            - folder
            type: object
          - additionalProperties: false
            properties:
              format:
                const: people
                type: string
              file:
                pattern: ^([^{}]|\{\w+\})+$
                type: string
            required:
            - format
            - file
            type: object
          - additionalProperties: false
            properties:
              format:
                const: people_3dpw
                type: string
              file:
                pattern: ^([^{}]|\{\w+\})+$
                type: string
              labels:
                pattern: ^([^{}]|\{\w+\})+$
                type: string
              person_id:
                minimum: 0
                type: integer
            required:
            - format
            - file
            - labels
            - person_id
            type: object
          - additionalProperties: false
            properties:
              format:
                const: phalp
                type: string
              file:
                pattern: ^([^{}]|\{\w+\})+$
                type: string
              frames:
                anyOf:
                - additionalProperties: false
                  description: 'Which frames of the video a file has: its number n is the frame `first
                    + n * step`.'
                  properties:
                    first:
                      default: 0
                      type: integer
                    step:
                      default: 1
                      minimum: 1
                      type: integer
                  type: object
                - type: 'null'
                default: null
            required:
            - format
            - file
            type: object
          - additionalProperties: false
            properties:
              format:
                const: ultralytics
                type: string
              folder:
                pattern: ^([^{}]|\{\w+\})*([^{}/]|\{\w+\})$
                type: string
              frames:
                anyOf:
                - additionalProperties: false
                  description: 'Which frames of the video a file has: its number n is the frame `first
                    + n * step`.'
                  properties:
                    first:
                      default: 0
                      type: integer
                    step:
                      default: 1
                      minimum: 1
                      type: integer
                  type: object
                - type: 'null'
                default: null
            required:
            - format
            - folder
            type: object
          - additionalProperties: false
            properties:
              format:
                const: videopose3d
                type: string
              file:
                pattern: ^([^{}]|\{\w+\})+$
                type: string
              frames:
                anyOf:
                - additionalProperties: false
                  description: 'Which frames of the video a file has: its number n is the frame `first
                    + n * step`.'
                  properties:
                    first:
                      default: 0
                      type: integer
                    step:
                      default: 1
                      minimum: 1
                      type: integer
                  type: object
                - type: 'null'
                default: null
              video:
                anyOf:
                - minLength: 1
                  type: string
                - type: 'null'
                default: null
            required:
            - format
            - file
            type: object
          - additionalProperties: false
            description: A function that estimates a pose, keypoints or both (docs/own-model.md).
            properties:
              model:
                description: the function that builds the model, such as `my_model.py:build`
                pattern: ^[^{}]+\.py:\w+$
                type: string
              skeleton:
                anyOf:
                - enum:
                  - coco17
                  - h36m17
                  - smpl24
                  - metro14
                  - mediapipe33
                  type: string
                - items:
                    minLength: 1
                    type: string
                  minItems: 1
                  type: array
                description: the name of a skeleton, or [of each joint](own-estimates.md#from-any-other-tool)
              axes:
                anyOf:
                - enum:
                  - camera
                  - crop
                  - world
                  type: string
                - type: 'null'
                default: null
                description: the [axes](own-estimates.md#axes) of a pose
              boxes:
                default: false
                description: '`true` also gives the model [the person''s box](#boxes) in each frame'
                type: boolean
              only_used_frames:
                default: false
                description: '`true` gives it only the frames that the config''s key `frames` selects'
                type: boolean
              gpu:
                default: true
                description: '`false` runs it on the CPU, and leaves the GPU to other jobs'
                type: boolean
              weights:
                anyOf:
                - pattern: ^[^{}]+$
                  type: string
                - type: 'null'
                default: null
                description: a file or a folder. It is passed as `build(device, weights)`
              files:
                default: []
                description: further files or folders that the model reads
                items:
                  pattern: ^[^{}]+$
                  type: string
                type: array
              conda:
                anyOf:
                - pattern: ^[^{}]+$
                  type: string
                - type: 'null'
                default: null
                description: the file of [its own environment](#an-environment-of-its-own)
            required:
            - model
            - skeleton
            type: object
          - type: 'null'
          default: null
          description: the 2D keypoints. MediaPipe provides whichever of the two is `null`
        error_mm:
          anyOf:
          - maximum: 500
            minimum: 1
            type: number
          - type: 'null'
          default: null
          description: the [usual MPJPE](../docs/own-estimates.md#the-error-of-your-pose) of the pose.
            The smaller it is, the less the guided method changes another tool's pose. By default, it
            is 60, and 110 for MediaPipe's pose and for one from keypoints alone
      type: object
    - required:
      - file
      type: object
    - required:
      - model
      type: object
  FinetuningSettings:
    additionalProperties: false
    description: How the network is finetuned. The defaults of the fields are those of the fast mode.
    properties:
      mode:
        default: fast
        description: '`exact` trains as the paper''s authors do. [`fast`](../docs/paper.md#the-fast-finetuning)
          freezes BatchNorm and RAFT''s encoders, and takes fewer steps'
        enum:
        - fast
        - exact
        type: string
      epochs:
        default: 3
        description: number of epochs, with one step per frame pair; 8 in exact mode
        minimum: 1
        type: integer
      max_steps:
        anyOf:
        - minimum: 0
          type: integer
        - type: 'null'
        default: 160
        description: the training stops after this many steps, however long the video is. `null` is no
          limit, which is the default in exact mode. 0 gives a control without training
      learning_rate:
        anyOf:
        - exclusiveMinimum: 0
          type: number
        - type: 'null'
        default: null
        description: 'Adam''s highest learning rate. `null` takes the network''s own: `2.5e-4` for RAFT,
          of which only a part is trained, and `6e-5` for others. In exact mode, it is constant, and `1e-5`'
      batch_norm:
        default: frozen
        description: with `train`, BatchNorm uses the statistics of each single image, which [can raise
          the error](../docs/paper.md#against-the-exact-mode). That is the default in exact mode.
        enum:
        - frozen
        - train
        type: string
      loss:
        default: smooth_l1
        description: '`smooth_l1`, `l1`, or `l2` for the squared distance'
        enum:
        - smooth_l1
        - l1
        - l2
        type: string
      limb_width:
        default: 3 %
        description: width of the limbs that are drawn into the target flow, in % of the frame's longer
          side, or in px of the video. The authors use `30 px` in videos of 1000 px
        pattern: ^(0*[1-9][0-9]*(\.[0-9]+)?|0+\.0*[1-9][0-9]*) ?(px|%)$
        type: string
    type: object
  FlowSettings:
    additionalProperties: false
    description: An estimator of the dense optical flow.
    properties:
      model:
        default: raft_large
        description: '`raft_large`, `raft_small`, or `dis` (dense inverse search), which is much faster
          and nearly as good for the pose. Or [any other](../docs/own-network.md): `ptlflow:MODEL`, `FILE.py:FUNCTION`,
          or `folder:PATH`'
        pattern: ^((raft_large)|(raft_small)|(dis)|folder:((?:[^{}]|\{\w+\})+)|ptlflow:(raft|raft_small)|ptlflow:(\w+)|([^{}]+\.py):\w+)$
        type: string
      weights:
        anyOf:
        - pattern: ^[^{}]+$
          type: string
        - type: 'null'
        default: resources/downloads/raft-sintel/raft-sintel.pth
        description: a checkpoint of the network, such as a finetuned one. Only `raft_large` has a default.
          A ptlflow model also accepts a checkpoint name, such as `things`
      files:
        default: []
        description: further files or folders that your own network reads, such as its config. Its flows
          and finetunings are repeated if one of them changes
        items:
          pattern: ^[^{}]+$
          type: string
        type: array
      iterations:
        anyOf:
        - minimum: 1
          type: integer
        - type: 'null'
        default: 20
        description: RAFT's iterations for each pair of frames. Other networks use their own default unless
          this is set
      inference:
        default: fast
        description: the [mode](../docs/paper.md#the-fast-finetuning) in which the network runs. `exact`
          runs it as the paper's authors do, and does not round the flow near the person. With `fast`,
          RAFT stops early once the flow has settled
        enum:
        - fast
        - exact
        type: string
      precision:
        default: auto
        description: '`float32`, `tf32`, `bfloat16` or `int8`; only RAFT offers the last two. `tf32` is
          [faster on a GPU](../docs/cluster.md#gpus), and float32 on a CPU. `auto` is bfloat16 in the
          fast mode if the hardware supports it, and otherwise float32. `int8` runs the pretrained network,
          and the frozen encoders of a fast finetuning, in [int8](../docs/method.md#raft-in-int8) on a
          CPU. Everything else then runs as with `auto`'
        enum:
        - auto
        - float32
        - tf32
        - bfloat16
        - int8
        type: string
      crop_area_px:
        anyOf:
        - minimum: 1
          type: integer
        - type: 'null'
        default: null
        description: 'if this is the `crop_flow` of `guided`: the area to which [the crop of the person](../docs/method.md#adapting-the-flow)
          is zoomed. The time grows with it. `null` is the area of a cropped frame, or 36 % of a whole
          one, but at most 110,000'
      use_pose_motion:
        default: true
        description: 'if this is the `crop_flow`: `false` gives a control. The pose then only says where
          the person is, and not how they move'
        type: boolean
      fusion:
        default: full
        description: 'if this is the `crop_flow`: `preview` is faster, because it leaves out the rounds
          of [the fusion](../docs/fusion.md) whose gain can hardly be seen in a picture'
        enum:
        - full
        - preview
        type: string
    type: object
  FrameSettings:
    additionalProperties: false
    description: Which frames of a video are used, and their size.
    properties:
      first:
        default: 1
        description: the first frame used, counted from 0 at `start`
        minimum: 0
        type: integer
      step:
        anyOf:
        - minimum: 1
          type: integer
        - type: 'null'
        default: null
        description: use every n-th frame; 5 unless `rate` is set
      rate:
        anyOf:
        - exclusiveMinimum: 0
          type: number
        - type: 'null'
        default: null
        description: instead of `step`, use about this many frames per second
      count:
        anyOf:
        - minimum: 3
          type: integer
        - type: 'null'
        default: null
        description: use at most this many frames. MediaPipe then takes the largest person at the start
          of the video, if anybody is there
      start:
        anyOf:
        - minimum: 0
          type: number
        - type: 'null'
        default: null
        description: start of the part to use, in seconds
      end:
        anyOf:
        - minimum: 0
          type: number
        - type: 'null'
        default: null
        description: its end
      width:
        anyOf:
        - minimum: 16
          type: integer
        - type: 'null'
        default: null
        description: scale the crop to this width in px
      max_side:
        anyOf:
        - minimum: 16
          type: integer
        - type: 'null'
        default: null
        description: instead of `width`, scale the crop down so that no side exceeds this length
      jpeg:
        default: false
        description: '`true` compresses the frames of a video file after scaling, as the paper''s authors
          do'
        type: boolean
    type: object
  Human36m:
    additionalProperties: false
    description: Where the files of Human3.6M are, and which part is used.
    properties:
      folder:
        default: data/h36m
        description: the videos of [Human3.6M](../docs/reproduce.md)
        pattern: ^[^{}]+$
        type: string
      labels_3d:
        default: data/h36m/data_3d_h36m.npz
        description: VideoPose3D's 3D labels
        pattern: ^[^{}]+$
        type: string
      labels_2d:
        default: data/h36m/data_2d_h36m_gt.npz
        description: its 2D labels
        pattern: ^[^{}]+$
        type: string
      raw:
        additionalProperties:
          pattern: ^[^{}]+$
          type: string
        default: {}
        description: the folder or `.tgz` of each subject's `D3_Positions`, from which both label files
          are made
        type: object
      joints_2d:
        default: 17
        description: 17 or 32 joints in labels made from `raw`
        enum:
        - 17
        - 32
        type: integer
      subjects:
        default:
        - S9
        - S11
        description: subjects to use
        items:
          enum:
          - S1
          - S5
          - S6
          - S7
          - S8
          - S9
          - S11
          type: string
        minItems: 1
        type: array
      actions:
        anyOf:
        - items:
            pattern: ^(Directions|Discussion|Eating|Greeting|Phoning|Photo|Posing|Purchases|Sitting|SittingDown|Smoking|Waiting|WalkDog|Walking|WalkTogether)(
              \d)?$
            type: string
          minItems: 1
          type: array
        - type: 'null'
        default: null
        description: actions to use, if not all. `Walking` selects each take, `Walking 1` only that one
      cameras:
        default:
        - '60457274'
        description: cameras to use
        items:
          enum:
          - '54138969'
          - '55011271'
          - '58860488'
          - '60457274'
          type: string
        minItems: 1
        type: array
      without_shifted:
        default: false
        description: '`true` leaves out three recordings of S9 whose labels are shifted'
        type: boolean
    type: object
  MethodEntry:
    additionalProperties: false
    description: An algorithm, and the parts that it picks. Lists give a method for each combination.
    properties:
      algorithm:
        anyOf:
        - minLength: 1
          type: string
        - items:
            minLength: 1
            type: string
          minItems: 1
          type: array
        description: '`guided`, `paper`, the controls `filter` and `drawn`, or the `initial` estimate
          alone'
      estimator:
        anyOf:
        - minLength: 1
          type: string
        - items:
            minLength: 1
            type: string
          minItems: 1
          type: array
        - type: 'null'
        default: null
        description: the initial estimate of the pose, and the keypoints
      flow:
        anyOf:
        - minLength: 1
          type: string
        - items:
            minLength: 1
            type: string
          minItems: 1
          type: array
        - type: 'null'
        default: null
        description: the estimator of the initial flow, which `paper` finetunes
      crop_flow:
        anyOf:
        - minLength: 1
          type: string
        - items:
            minLength: 1
            type: string
          minItems: 1
          type: array
        - type: 'null'
        default: null
        description: the flow that `guided` runs on zoomed crops of the person, if it is not `flow`. `none`
          keeps the initial flow, which is the default for a folder of flows
      finetuning:
        anyOf:
        - minLength: 1
          type: string
        - items:
            minLength: 1
            type: string
          minItems: 1
          type: array
        - type: 'null'
        default: null
        description: how `paper` trains; `none` keeps the initial flow
      refinement:
        anyOf:
        - minLength: 1
          type: string
        - items:
            minLength: 1
            type: string
          minItems: 1
          type: array
        - type: 'null'
        default: null
        description: how the pose is refined
      cycles:
        anyOf:
        - minimum: 1
          type: integer
        - items:
            minimum: 1
            type: integer
          minItems: 1
          type: array
        - type: 'null'
        default: null
        description: the number of cycles. Of several cycles of `paper`, the last changes only the flow.
          A method that keeps the initial flow always has one cycle
      name:
        anyOf:
        - minLength: 1
          type: string
        - type: 'null'
        default: null
        description: the name of its row, in place of the algorithm. If several rows have the same name,
          the parts that differ are added
      compared_with:
        anyOf:
        - minLength: 1
          type: string
        - type: 'null'
        default: null
        description: the row from which its differences are taken, in place of its initial estimate. The
          name of a grid means its row with the same estimator, if there is exactly one
    required:
    - algorithm
    type: object
  SequenceEntry:
    additionalProperties: false
    description: A video with its ground truth. The settings that it has replace those of the config.
    properties:
      fps:
        anyOf:
        - exclusiveMinimum: 0
          type: number
        - type: 'null'
        default: null
        description: frame rate of the recording, for images and slow motion; `frames` then refers to
          the corrected times
      rotate:
        default: 0
        description: '[rotate the video](../docs/own-video.md#a-video-on-its-side) clockwise by 90, 180
          or 270 degrees. `crop`, `intrinsics`, estimates and labels then refer to the rotated video'
        maximum: 270
        minimum: 0
        multipleOf: 90
        type: integer
      focal_length:
        anyOf:
        - pattern: ^(0*[1-9][0-9]*(\.[0-9]+)?|0+\.0*[1-9][0-9]*) ?(px|mm)$
          type: string
        - type: 'null'
        default: null
        description: '`1500 px` of the video, or `26 mm` as on 35 mm film. Otherwise it is read from the
          file, or is 0.85 of the image''s longer side'
      intrinsics:
        anyOf:
        - maxItems: 4
          minItems: 4
          prefixItems:
          - exclusiveMinimum: 0
            type: number
          - exclusiveMinimum: 0
            type: number
          - exclusiveMinimum: 0
            type: number
          - exclusiveMinimum: 0
            type: number
          type: array
        - type: 'null'
        default: null
        description: '`[fx, fy, cx, cy]` of a calibrated camera, in px of the video as in OpenCV. If set,
          `focal_length` is not used. Human3.6M and 3DPW have their own'
      height:
        anyOf:
        - maximum: 2.6
          minimum: 0.4
          type: number
        - type: 'null'
        default: null
        description: the person's height in m, to which the guided method scales the joints and the trajectory
      crop:
        anyOf:
        - maxItems: 4
          minItems: 4
          prefixItems:
          - minimum: 0
            type: integer
          - minimum: 0
            type: integer
          - minimum: 1
            type: integer
          - minimum: 1
            type: integer
          type: array
        - const: person
          type: string
        - type: 'null'
        default: null
        description: '`[x, y, width, height]` in px of the video; `person` follows the person; `null`
          is the whole image'
      person:
        anyOf:
        - minimum: 1
          type: integer
        - const: largest
          type: string
        default: largest
        description: '`largest` is the person who is largest, most central and moves most. Or a number
          in `people.png`. Another tool''s keypoints number their people by the same rule'
      detector:
        default: mediapipe
        description: '[what finds the people](../docs/detectors.md) for flowpose''s tracker: `mediapipe`,
          `my.py:build`, or the name of a detector on Hugging Face'
        pattern: ^(mediapipe|[^{}]+\.py:\w+|[\w-][\w.-]*/[\w.-]+)$
        type: string
      landmarks:
        anyOf:
        - pattern: ^[^{}]+$
          type: string
        - type: 'null'
        default: null
        description: the file of [another landmark network](../docs/detectors.md#the-landmark-network)
          of MediaPipe, such as `pose_landmark_heavy.tflite`
      cuts:
        anyOf:
        - items:
            minimum: 0
            type: integer
          type: array
        - const: auto
          type: string
        default: auto
        description: the first frame of each [shot](../docs/own-video.md#shots), counted from 0. `auto`
          finds them, and `[]` takes the video as one shot
      frames:
        $ref: '#/$defs/FrameSettings'
      estimators:
        default: {}
        description: '[pose estimators](#estimators) by their names'
        patternProperties:
          ^[\w-]+$:
            $ref: '#/$defs/EstimateSettings'
        type: object
      follow:
        anyOf:
        - pattern: ^[\w-]+$
          type: string
        - type: 'null'
        default: null
        description: 'the estimator whose person the frames follow, in all methods. `crop: person` is
          around its keypoints, and takes `mediapipe` if this is not set. If the estimator is flowpose''s
          own tracker, the frames also begin and end with its person'
      video:
        description: a video, or a folder of numbered images
        pattern: ^[^{}]+$
        type: string
      truth:
        anyOf:
        - additionalProperties: false
          properties:
            format:
              const: 3dpw
              type: string
            file:
              pattern: ^[^{}]+$
              type: string
            person_id:
              minimum: 0
              type: integer
          required:
          - format
          - file
          - person_id
          type: object
        - additionalProperties: false
          properties:
            format:
              const: human36m
              type: string
            file:
              pattern: ^[^{}]+$
              type: string
            file_2d:
              pattern: ^[^{}]+$
              type: string
            subject:
              minLength: 1
              type: string
            action:
              minLength: 1
              type: string
            camera:
              minLength: 1
              type: string
          required:
          - format
          - file
          - file_2d
          - subject
          - action
          - camera
          type: object
        - additionalProperties: false
          properties:
            format:
              const: multiview
              default: multiview
              type: string
            file:
              pattern: ^[^{}]+$
              type: string
            camera:
              minLength: 1
              type: string
          required:
          - file
          - camera
          type: object
        - additionalProperties: false
          properties:
            format:
              const: none
              type: string
          required:
          - format
          type: object
        - additionalProperties: false
          properties:
            format:
              const: npz
              type: string
            file:
              pattern: ^[^{}]+$
              type: string
          required:
          - format
          - file
          type: object
        - additionalProperties: false
          properties:
            format:
              const: opencap
              type: string
            file:
              pattern: ^[^{}]+$
              type: string
            calibration:
              pattern: ^[^{}]+$
              type: string
            camera:
              minLength: 1
              type: string
          required:
          - format
          - file
          - calibration
          - camera
          type: object
        - type: 'null'
        default: null
        description: ground-truth joints, in one of [these formats](../docs/own-estimates.md#formats)
      true_flow:
        anyOf:
        - additionalProperties: false
          properties:
            format:
              const: files
              default: files
              type: string
            folder:
              pattern: ^[^{}]*[^{}/]$
              type: string
            persons:
              anyOf:
              - pattern: ^[^{}]*[^{}/]$
                type: string
              - type: 'null'
              default: null
            occlusions:
              anyOf:
              - pattern: ^[^{}]*[^{}/]$
                type: string
              - type: 'null'
              default: null
          required:
          - folder
          type: object
        - type: 'null'
        default: null
        description: ground-truth flow
      subject:
        anyOf:
        - minLength: 1
          type: string
        - type: 'null'
        default: null
        description: label for the table
      action:
        anyOf:
        - minLength: 1
          type: string
        - type: 'null'
        default: null
        description: label for the table
    required:
    - video
    type: object
  ThreeDpw:
    additionalProperties: false
    description: Where the files of 3DPW are, and which part is used.
    properties:
      folder:
        default: data/3dpw
        description: the folder with `imageFiles` and `sequenceFiles` of [3DPW](../docs/benchmarks.md#3dpw)
        pattern: ^[^{}]*[^{}/]$
        type: string
      split:
        default: test
        description: '`train`, `validation` or `test`'
        enum:
        - train
        - validation
        - test
        type: string
      videos:
        anyOf:
        - items:
            minLength: 1
            type: string
          minItems: 1
          type: array
        - type: 'null'
        default: null
        description: videos to use, if not all, such as `[flat_guitar_01]`
    type: object
  PaperWeights:
    additionalProperties: false
    description: The weights of the terms of the paper's energy. The defaults are the authors'.
    properties:
      prior:
        default: 400.0
        description: weight of the estimate in [their energy](../docs/paper.md#5-pose-optimisation)
        minimum: 0
        type: number
      temporal:
        default: 300.0
        description: weight of the joints' motion
        minimum: 0
        type: number
      bones:
        default: 10000.0
        description: weight of changes in bone length
        minimum: 0
        type: number
      camera:
        default: 0.1
        description: weight of the camera's motion
        minimum: 0
        type: number
      keypoints:
        default: 0.01
        description: weight of the keypoints
        minimum: 0
        type: number
      flow:
        default: 0.01
        description: weight of the flow
        minimum: 0
        type: number
    type: object
  TermSettings:
    additionalProperties: false
    description: A term that a user adds to the paper's energy (docs/extend.md).
    properties:
      function:
        description: the function that computes the residual, such as `my_terms.py:acceleration`
        pattern: ^[^{}]+\.py:\w+$
        type: string
      weight:
        description: the weight of the term. With 0, the term changes nothing
        minimum: 0
        type: number
      files:
        default: []
        description: further files or folders that it reads. If one changes, the pose is refined again
        items:
          pattern: ^[^{}]+$
          type: string
        type: array
    required:
    - function
    - weight
    type: object
additionalProperties: false
description: A config of flowpose. config/README.md explains its keys.
properties:
  fps:
    anyOf:
    - exclusiveMinimum: 0
      type: number
    - type: 'null'
    default: null
    description: frame rate of the recording, for images and slow motion; `frames` then refers to the
      corrected times
  rotate:
    default: 0
    description: '[rotate the video](../docs/own-video.md#a-video-on-its-side) clockwise by 90, 180 or
      270 degrees. `crop`, `intrinsics`, estimates and labels then refer to the rotated video'
    maximum: 270
    minimum: 0
    multipleOf: 90
    type: integer
  focal_length:
    anyOf:
    - pattern: ^(0*[1-9][0-9]*(\.[0-9]+)?|0+\.0*[1-9][0-9]*) ?(px|mm)$
      type: string
    - type: 'null'
    default: null
    description: '`1500 px` of the video, or `26 mm` as on 35 mm film. Otherwise it is read from the file,
      or is 0.85 of the image''s longer side'
  intrinsics:
    anyOf:
    - maxItems: 4
      minItems: 4
      prefixItems:
      - exclusiveMinimum: 0
        type: number
      - exclusiveMinimum: 0
        type: number
      - exclusiveMinimum: 0
        type: number
      - exclusiveMinimum: 0
        type: number
      type: array
    - type: 'null'
    default: null
    description: '`[fx, fy, cx, cy]` of a calibrated camera, in px of the video as in OpenCV. If set,
      `focal_length` is not used. Human3.6M and 3DPW have their own'
  height:
    anyOf:
    - maximum: 2.6
      minimum: 0.4
      type: number
    - type: 'null'
    default: null
    description: the person's height in m, to which the guided method scales the joints and the trajectory
  crop:
    anyOf:
    - maxItems: 4
      minItems: 4
      prefixItems:
      - minimum: 0
        type: integer
      - minimum: 0
        type: integer
      - minimum: 1
        type: integer
      - minimum: 1
        type: integer
      type: array
    - const: person
      type: string
    - type: 'null'
    default: null
    description: '`[x, y, width, height]` in px of the video; `person` follows the person; `null` is the
      whole image'
  person:
    anyOf:
    - minimum: 1
      type: integer
    - const: largest
      type: string
    default: largest
    description: '`largest` is the person who is largest, most central and moves most. Or a number in
      `people.png`. Another tool''s keypoints number their people by the same rule'
  detector:
    default: mediapipe
    description: '[what finds the people](../docs/detectors.md) for flowpose''s tracker: `mediapipe`,
      `my.py:build`, or the name of a detector on Hugging Face'
    pattern: ^(mediapipe|[^{}]+\.py:\w+|[\w-][\w.-]*/[\w.-]+)$
    type: string
  landmarks:
    anyOf:
    - pattern: ^[^{}]+$
      type: string
    - type: 'null'
    default: null
    description: the file of [another landmark network](../docs/detectors.md#the-landmark-network) of
      MediaPipe, such as `pose_landmark_heavy.tflite`
  cuts:
    anyOf:
    - items:
        minimum: 0
        type: integer
      type: array
    - const: auto
      type: string
    default: auto
    description: the first frame of each [shot](../docs/own-video.md#shots), counted from 0. `auto` finds
      them, and `[]` takes the video as one shot
  frames:
    $ref: '#/$defs/FrameSettings'
  estimators:
    default: {}
    description: '[pose estimators](#estimators) by their names'
    patternProperties:
      ^[\w-]+$:
        $ref: '#/$defs/EstimateSettings'
    type: object
  follow:
    anyOf:
    - pattern: ^[\w-]+$
      type: string
    - type: 'null'
    default: null
    description: 'the estimator whose person the frames follow, in all methods. `crop: person` is around
      its keypoints, and takes `mediapipe` if this is not set. If the estimator is flowpose''s own tracker,
      the frames also begin and end with its person'
  dataset:
    description: name of the dataset; results are in `results/<dataset>/`
    pattern: ^[A-Za-z0-9_][A-Za-z0-9_ -]*$
    type: string
  videos:
    anyOf:
    - pattern: ^[^{}]+$
      type: string
    - type: 'null'
    default: null
    description: a folder of videos, one video, or a folder of images
  sequences:
    anyOf:
    - default: {}
      description: the name and [keys](#keys-of-a-sequence) of each sequence, or the path of a table.
        Beside `videos`, it adds keys to some videos of the folder
      patternProperties:
        ^\w[\w. +-]*$:
          $ref: '#/$defs/SequenceEntry'
      type: object
    - type: string
  truth:
    anyOf:
    - additionalProperties: false
      properties:
        format:
          const: 3dpw
          type: string
        file:
          pattern: ^([^{}]|\{\w+\})+$
          type: string
        person_id:
          minimum: 0
          type: integer
      required:
      - format
      - file
      - person_id
      type: object
    - additionalProperties: false
      properties:
        format:
          const: human36m
          type: string
        file:
          pattern: ^([^{}]|\{\w+\})+$
          type: string
        file_2d:
          pattern: ^([^{}]|\{\w+\})+$
          type: string
        subject:
          minLength: 1
          type: string
        action:
          minLength: 1
          type: string
        camera:
          minLength: 1
          type: string
      required:
      - format
      - file
      - file_2d
      - subject
      - action
      - camera
      type: object
    - additionalProperties: false
      properties:
        format:
          const: multiview
          default: multiview
          type: string
        file:
          pattern: ^([^{}]|\{\w+\})+$
          type: string
        camera:
          minLength: 1
          type: string
      required:
      - file
      - camera
      type: object
    - additionalProperties: false
      properties:
        format:
          const: none
          type: string
      required:
      - format
      type: object
    - additionalProperties: false
      properties:
        format:
          const: npz
          type: string
        file:
          pattern: ^([^{}]|\{\w+\})+$
          type: string
      required:
      - format
      - file
      type: object
    - additionalProperties: false
      properties:
        format:
          const: opencap
          type: string
        file:
          pattern: ^([^{}]|\{\w+\})+$
          type: string
        calibration:
          pattern: ^([^{}]|\{\w+\})+$
          type: string
        camera:
          minLength: 1
          type: string
      required:
      - format
      - file
      - calibration
      - camera
      type: object
    - type: 'null'
    default: null
    description: the [ground-truth joints of many sequences](#ground-truth-of-many-sequences), with `{sequence}`
      in the path
  true_flow:
    anyOf:
    - additionalProperties: false
      properties:
        format:
          const: files
          default: files
          type: string
        folder:
          pattern: ^([^{}]|\{\w+\})*([^{}/]|\{\w+\})$
          type: string
        persons:
          anyOf:
          - pattern: ^([^{}]|\{\w+\})*([^{}/]|\{\w+\})$
            type: string
          - type: 'null'
          default: null
        occlusions:
          anyOf:
          - pattern: ^([^{}]|\{\w+\})*([^{}/]|\{\w+\})$
            type: string
          - type: 'null'
          default: null
      required:
      - folder
      type: object
    - type: 'null'
    default: null
    description: the same for the ground-truth flow
  exclude:
    default: []
    description: sequences to leave out. The tables name them
    items:
      minLength: 1
      type: string
    type: array
  flows:
    default: {}
    description: '[flow estimators](#flows) by their names'
    patternProperties:
      ^[\w-]+$:
        $ref: '#/$defs/FlowSettings'
    type: object
  finetunings:
    default: {}
    description: '[ways to train a network](#finetunings) by their names'
    patternProperties:
      ^[\w-]+$:
        $ref: '#/$defs/FinetuningSettings'
    type: object
  refinements:
    default: {}
    description: '[ways to refine a pose](#refinements) by their names'
    patternProperties:
      ^[\w-]+$:
        anyOf:
        - additionalProperties: false
          description: How the paper's method refines the pose. The defaults are the authors'.
          properties:
            steps:
              default: 1500
              description: maximum number of Adam steps for the pose
              minimum: 1
              type: integer
            learning_rate:
              default: 0.001
              description: learning rate of those steps
              exclusiveMinimum: 0
              type: number
            weights:
              $ref: '#/$defs/PaperWeights'
            terms:
              default: {}
              description: '[your own terms](../docs/extend.md#a-new-term) by their names'
              patternProperties:
                ^[\w-]+$:
                  $ref: '#/$defs/TermSettings'
              type: object
          type: object
        - additionalProperties: false
          description: How the guided method refines the pose.
          properties:
            sigma_prior_m:
              default: 0.05
              description: expected distance of a joint from the initial estimate, at the default `error_mm`.
                A smaller sigma makes its term of [the energy](../docs/method.md#refining-the-pose) stronger.
                Speeds are in m per 0.1 s
              exclusiveMinimum: 0
              type: number
            sigma_keypoint_m:
              default: 0.03
              description: distance of a projected joint from its keypoint
              exclusiveMinimum: 0
              type: number
            sigma_flow_m:
              default: 0.03
              description: difference between a projected joint's motion and the flow
              exclusiveMinimum: 0
              type: number
            sigma_flow_per_speed:
              default: 0.2
              description: fraction of the joint's speed that is added to that sigma, as the flow's error
                grows with it
              exclusiveMinimum: 0
              type: number
            sigma_bone_m:
              default: 0.01
              description: rate of change of a bone's length
              exclusiveMinimum: 0
              type: number
            sigma_trunk_m:
              default: 0.05
              description: the same for the distance from hip to shoulder, where the back bends
              exclusiveMinimum: 0
              type: number
            sigma_contact_m:
              default: 0.02
              description: speed of an ankle whose foot is on the ground
              exclusiveMinimum: 0
              type: number
            sigma_stance_m:
              default: 0.004
              description: the same if the contact lasts for half a second
              exclusiveMinimum: 0
              type: number
            sigma_acceleration_m:
              default: 0.05
              description: acceleration of a joint relative to the root; more where the estimate moves
                fast
              exclusiveMinimum: 0
              type: number
            sigma_acceleration_per_speed:
              default: 0.3
              description: fraction of the joint's speed that is added to that sigma, as fast limbs accelerate
                more
              exclusiveMinimum: 0
              type: number
            sigma_root_xy_m:
              default: 0.1
              description: acceleration of the root parallel to the image
              exclusiveMinimum: 0
              type: number
            sigma_root_z_m:
              default: 0.004
              description: acceleration of the root in depth. It is small, because errors in the person's
                scale look like motion. In a jump, it rises up to `sigma_root_xy_m`
              exclusiveMinimum: 0
              type: number
            sigma_rotation_deg:
              default: 24.0
              description: global rotation of the estimate relative to the true pose, at an `error_mm`
                of 60
              exclusiveMinimum: 0
              type: number
            flow:
              default: dense
              description: 'the flow against which the first cycle refines the pose. `sparse` is the flow
                at the joints alone: then the pose needs no dense flow'
              enum:
              - dense
              - sparse
              type: string
            network:
              anyOf:
              - type: boolean
              - pattern: ^[^{}]+$
                type: string
              default: true
              description: whether [our network](../docs/lifter.md) corrects the pose's depth, or a file
                with other weights
            repair:
              default: true
              description: whether left/right swaps, lost limbs and outliers are repaired
              type: boolean
            follow_flow:
              default: true
              description: '`false` uses the flow only for the repair and for foot contacts'
              type: boolean
          type: object
        - additionalProperties: false
          description: How the algorithm `filter` smooths the pose.
          properties:
            filter:
              default: gaussian
              description: '`gaussian` or `savitzky_golay`. Both ignore a camera''s motion'
              enum:
              - gaussian
              - savitzky_golay
              type: string
          type: object
    type: object
  methods:
    default:
    - algorithm: guided
    description: '[the rows of the table](#methods)'
    items:
      $ref: '#/$defs/MethodEntry'
    minItems: 1
    type: array
  show:
    anyOf:
    - minLength: 1
      type: string
    - type: 'null'
    default: null
    description: the row whose page and exports are directly in the folder of a sequence. By default,
      it is the last one without `compared_with`
  device:
    default: auto
    description: '`cpu`, `cuda`, or `auto` for a GPU if there is one'
    enum:
    - auto
    - cpu
    - cuda
    type: string
  results:
    default: results
    description: folder for all results
    pattern: ^[^{}]*[^{}/]$
    type: string
  exports:
    default:
    - table.csv
    description: the [files](../docs/exports.md) that a run without a target makes
    items:
      enum:
      - table.csv
      - page.html
      - overlay.mp4
      - angles.csv
      - pose.npz
      - pose.csv
      - pose.trc
      - pose.c3d
      - pose.bvh
      - pose.coco.json
      - openpose
      - flow/flo
      - flow/kitti
      type: string
    type: array
  allow_missing:
    default: false
    description: '`true` skips sequences whose files are missing'
    type: boolean
  metrics:
    anyOf:
    - items:
        pattern: ^(mpjpe_mm|pa_mpjpe_mm|n_mpjpe_mm|accel_mm|accel_m_s2|path_mm|pck_150_percent|auc_150_percent|flexion_deg|motion_px|error_2d_px|pck_2d_percent|pose_detections_px|bone_sd_mm|pose_accel_m_s2|pose_jerk_m_s3|epe_person_px|epe_border_px|epe_background_px|epe_everywhere_px|epe_matched_px|epe_unmatched_px|epe_below_1_percent|epe_below_3_percent|epe_below_5_percent|fl_percent|epe_px|epe_height_percent|photometric_error|epe_reference|pose_flow_px|pose_flow_height_percent)$
        type: string
      minItems: 1
      type: array
    - type: 'null'
    default: null
    description: the [metrics](../docs/results.md#metrics) of the tables and of `comparison.pdf`, such
      as `[mpjpe_mm, epe_px]`
  note:
    anyOf:
    - minLength: 1
      type: string
    - type: 'null'
    default: null
    description: a sentence that the tables add to their captions
  downloads:
    default: {}
    description: '[files to download](#downloads)'
    patternProperties:
      ^[A-Za-z0-9_][A-Za-z0-9_-]*$:
        $ref: '#/$defs/Download'
    type: object
  extract:
    anyOf:
    - additionalProperties: true
      type: object
    - type: 'null'
    default: null
    description: the keys of the rule `extract`, for [a data set](../docs/data-set.md#on-a-cluster)
  custom:
    additionalProperties: true
    default: {}
    description: any keys for [rules that you add](../workflow/rules/README.md#a-rule-of-your-own)
    type: object
  human36m:
    anyOf:
    - $ref: '#/$defs/Human36m'
    - type: 'null'
    default: null
  threedpw:
    anyOf:
    - $ref: '#/$defs/ThreeDpw'
    - type: 'null'
    default: null
type: object
