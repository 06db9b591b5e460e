# `make docs` generates this file for editors. No run reads it.
$schema: https://json-schema.org/draft/2020-12/schema
$defs:
  Download:
    additionalProperties: false
    description: "The origin of a file or folder that the workflow downloads, such as weights or estimates.\n\
      \nAttributes:\n    file: The name of a single file to take from the archive at `url`, or from the\
      \ package\n        `requirement`.\n    url: The address of a file or of a zip archive.\n    requirement:\
      \ A Python package as `name==version`, which is unpacked but not installed.\n    gdrive: The ID\
      \ of a public folder on Google Drive.\n    folder: A local folder whose files are copied.\n    sha256:\
      \ The expected SHA-256 of the download, or of `file` if that is set."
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
      description: 'Settings that take the initial 3D pose and 2D keypoints from other tools'' files or
        models.


        Whichever of `pose` and `keypoints` is not set comes from flowpose''s own tracker, which uses

        MediaPipe. If one file or one model provides both, its keys may be written directly, as in

        `{format: npz, file: walk.npz}`.'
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
                  description: "The mapping from the frame numbers in an estimate's file to the frames\
                    \ of the video.\n\nEntry n of the file belongs to frame `first + n * step` of the\
                    \ video. For example, the files of\nthe paper's authors have `first: 1, step: 5`.\n\
                    \nAttributes:\n    first: The frame of the video, counted from 0, to which entry 0\
                    \ belongs.\n    step: The number of video frames between two entries."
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
                  description: "The mapping from the frame numbers in an estimate's file to the frames\
                    \ of the video.\n\nEntry n of the file belongs to frame `first + n * step` of the\
                    \ video. For example, the files of\nthe paper's authors have `first: 1, step: 5`.\n\
                    \nAttributes:\n    first: The frame of the video, counted from 0, to which entry 0\
                    \ belongs.\n    step: The number of video frames between two entries."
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
                  description: "The mapping from the frame numbers in an estimate's file to the frames\
                    \ of the video.\n\nEntry n of the file belongs to frame `first + n * step` of the\
                    \ video. For example, the files of\nthe paper's authors have `first: 1, step: 5`.\n\
                    \nAttributes:\n    first: The frame of the video, counted from 0, to which entry 0\
                    \ belongs.\n    step: The number of video frames between two entries."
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
                  description: "The mapping from the frame numbers in an estimate's file to the frames\
                    \ of the video.\n\nEntry n of the file belongs to frame `first + n * step` of the\
                    \ video. For example, the files of\nthe paper's authors have `first: 1, step: 5`.\n\
                    \nAttributes:\n    first: The frame of the video, counted from 0, to which entry 0\
                    \ belongs.\n    step: The number of video frames between two entries."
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
                  description: "The mapping from the frame numbers in an estimate's file to the frames\
                    \ of the video.\n\nEntry n of the file belongs to frame `first + n * step` of the\
                    \ video. For example, the files of\nthe paper's authors have `first: 1, step: 5`.\n\
                    \nAttributes:\n    first: The frame of the video, counted from 0, to which entry 0\
                    \ belongs.\n    step: The number of video frames between two entries."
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
                  description: "The mapping from the frame numbers in an estimate's file to the frames\
                    \ of the video.\n\nEntry n of the file belongs to frame `first + n * step` of the\
                    \ video. For example, the files of\nthe paper's authors have `first: 1, step: 5`.\n\
                    \nAttributes:\n    first: The frame of the video, counted from 0, to which entry 0\
                    \ belongs.\n    step: The number of video frames between two entries."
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
            description: 'Settings of a user''s own model that estimates 3D poses, 2D keypoints or both.


              The user writes a Python function that builds the model, and flowpose runs the model on
              the

              frames of the video. docs/own-model.md describes the function and these keys.'
            properties:
              model:
                description: The function that builds the model, such as `my_model.py:build`.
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
                description: 'The model''s joints: a skeleton''s name, or [a list of joint

                  names](own-estimates.md#from-any-other-tool).'
              axes:
                anyOf:
                - enum:
                  - camera
                  - crop
                  - world
                  type: string
                - type: 'null'
                default: null
                description: The [coordinate axes](own-estimates.md#axes) of the pose.
              boxes:
                default: false
                description: '`true` also gives the model [the person''s box](#boxes) in each frame.'
                type: boolean
              only_used_frames:
                default: false
                description: '`true` gives the model only the frames that the config key `frames` selects.'
                type: boolean
              gpu:
                default: true
                description: '`false` runs the model on the CPU, and leaves the GPU to other jobs.'
                type: boolean
              weights:
                anyOf:
                - pattern: ^[^{}]+$
                  type: string
                - type: 'null'
                default: null
                description: A file or a folder, whose path is passed as in `build(device, weights)`.
              files:
                default: []
                description: Further files or folders that the model reads.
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
                description: The file of a [conda environment](#an-environment-of-its-own) for the model.
            required:
            - model
            - skeleton
            type: object
          - type: 'null'
          default: null
          description: 'The 3D pose: [a model](../docs/own-model.md), or a file in one of [these

            formats](../docs/own-estimates.md#formats). Paths may have

            [placeholders](#estimates-of-many-sequences), such as `{sequence}`.'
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
                  description: "The mapping from the frame numbers in an estimate's file to the frames\
                    \ of the video.\n\nEntry n of the file belongs to frame `first + n * step` of the\
                    \ video. For example, the files of\nthe paper's authors have `first: 1, step: 5`.\n\
                    \nAttributes:\n    first: The frame of the video, counted from 0, to which entry 0\
                    \ belongs.\n    step: The number of video frames between two entries."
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
                  description: "The mapping from the frame numbers in an estimate's file to the frames\
                    \ of the video.\n\nEntry n of the file belongs to frame `first + n * step` of the\
                    \ video. For example, the files of\nthe paper's authors have `first: 1, step: 5`.\n\
                    \nAttributes:\n    first: The frame of the video, counted from 0, to which entry 0\
                    \ belongs.\n    step: The number of video frames between two entries."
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
                  description: "The mapping from the frame numbers in an estimate's file to the frames\
                    \ of the video.\n\nEntry n of the file belongs to frame `first + n * step` of the\
                    \ video. For example, the files of\nthe paper's authors have `first: 1, step: 5`.\n\
                    \nAttributes:\n    first: The frame of the video, counted from 0, to which entry 0\
                    \ belongs.\n    step: The number of video frames between two entries."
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
                  description: "The mapping from the frame numbers in an estimate's file to the frames\
                    \ of the video.\n\nEntry n of the file belongs to frame `first + n * step` of the\
                    \ video. For example, the files of\nthe paper's authors have `first: 1, step: 5`.\n\
                    \nAttributes:\n    first: The frame of the video, counted from 0, to which entry 0\
                    \ belongs.\n    step: The number of video frames between two entries."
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
                  description: "The mapping from the frame numbers in an estimate's file to the frames\
                    \ of the video.\n\nEntry n of the file belongs to frame `first + n * step` of the\
                    \ video. For example, the files of\nthe paper's authors have `first: 1, step: 5`.\n\
                    \nAttributes:\n    first: The frame of the video, counted from 0, to which entry 0\
                    \ belongs.\n    step: The number of video frames between two entries."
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
                  description: "The mapping from the frame numbers in an estimate's file to the frames\
                    \ of the video.\n\nEntry n of the file belongs to frame `first + n * step` of the\
                    \ video. For example, the files of\nthe paper's authors have `first: 1, step: 5`.\n\
                    \nAttributes:\n    first: The frame of the video, counted from 0, to which entry 0\
                    \ belongs.\n    step: The number of video frames between two entries."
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
                  description: "The mapping from the frame numbers in an estimate's file to the frames\
                    \ of the video.\n\nEntry n of the file belongs to frame `first + n * step` of the\
                    \ video. For example, the files of\nthe paper's authors have `first: 1, step: 5`.\n\
                    \nAttributes:\n    first: The frame of the video, counted from 0, to which entry 0\
                    \ belongs.\n    step: The number of video frames between two entries."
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
                  description: "The mapping from the frame numbers in an estimate's file to the frames\
                    \ of the video.\n\nEntry n of the file belongs to frame `first + n * step` of the\
                    \ video. For example, the files of\nthe paper's authors have `first: 1, step: 5`.\n\
                    \nAttributes:\n    first: The frame of the video, counted from 0, to which entry 0\
                    \ belongs.\n    step: The number of video frames between two entries."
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
                  description: "The mapping from the frame numbers in an estimate's file to the frames\
                    \ of the video.\n\nEntry n of the file belongs to frame `first + n * step` of the\
                    \ video. For example, the files of\nthe paper's authors have `first: 1, step: 5`.\n\
                    \nAttributes:\n    first: The frame of the video, counted from 0, to which entry 0\
                    \ belongs.\n    step: The number of video frames between two entries."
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
                  description: "The mapping from the frame numbers in an estimate's file to the frames\
                    \ of the video.\n\nEntry n of the file belongs to frame `first + n * step` of the\
                    \ video. For example, the files of\nthe paper's authors have `first: 1, step: 5`.\n\
                    \nAttributes:\n    first: The frame of the video, counted from 0, to which entry 0\
                    \ belongs.\n    step: The number of video frames between two entries."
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
            description: 'Settings of a user''s own model that estimates 3D poses, 2D keypoints or both.


              The user writes a Python function that builds the model, and flowpose runs the model on
              the

              frames of the video. docs/own-model.md describes the function and these keys.'
            properties:
              model:
                description: The function that builds the model, such as `my_model.py:build`.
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
                description: 'The model''s joints: a skeleton''s name, or [a list of joint

                  names](own-estimates.md#from-any-other-tool).'
              axes:
                anyOf:
                - enum:
                  - camera
                  - crop
                  - world
                  type: string
                - type: 'null'
                default: null
                description: The [coordinate axes](own-estimates.md#axes) of the pose.
              boxes:
                default: false
                description: '`true` also gives the model [the person''s box](#boxes) in each frame.'
                type: boolean
              only_used_frames:
                default: false
                description: '`true` gives the model only the frames that the config key `frames` selects.'
                type: boolean
              gpu:
                default: true
                description: '`false` runs the model on the CPU, and leaves the GPU to other jobs.'
                type: boolean
              weights:
                anyOf:
                - pattern: ^[^{}]+$
                  type: string
                - type: 'null'
                default: null
                description: A file or a folder, whose path is passed as in `build(device, weights)`.
              files:
                default: []
                description: Further files or folders that the model reads.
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
                description: The file of a [conda environment](#an-environment-of-its-own) for the model.
            required:
            - model
            - skeleton
            type: object
          - type: 'null'
          default: null
          description: The 2D keypoints, given like `pose`. MediaPipe provides whichever is `null`.
        error_mm:
          anyOf:
          - maximum: 500
            minimum: 1
            type: number
          - type: 'null'
          default: null
          description: 'The [typical MPJPE](../docs/own-estimates.md#the-error-of-your-pose) of the pose
            in mm. The

            smaller the error, the less the guided method changes another tool''s pose. The default is
            60, or

            110 for MediaPipe''s pose and for a pose lifted from keypoints alone.'
      type: object
    - required:
      - file
      type: object
    - required:
      - model
      type: object
  FinetuningSettings:
    additionalProperties: false
    description: 'Settings for finetuning a flow network on one video, toward the motion of the pose.


      The defaults of the fields are those of the fast mode. With `mode: exact`, the defaults become

      the recipe of the paper''s authors: 8 epochs without a step limit, a learning rate of 1e-5, and

      BatchNorm in training mode.'
    properties:
      mode:
        default: fast
        description: '`exact` trains as the paper''s authors do. [`fast`](../docs/paper.md#the-fast-finetuning)

          freezes BatchNorm and RAFT''s encoders, and takes fewer optimiser steps.'
        enum:
        - fast
        - exact
        type: string
      epochs:
        default: 3
        description: Passes over all frame pairs, with a step per pair; 8 in exact mode.
        minimum: 1
        type: integer
      max_steps:
        anyOf:
        - minimum: 0
          type: integer
        - type: 'null'
        default: 160
        description: 'Maximum number of optimiser steps, however long the video is. `null` means no limit,
          and is

          the default in exact mode. 0 is a control experiment without training.'
      learning_rate:
        anyOf:
        - exclusiveMinimum: 0
          type: number
        - type: 'null'
        default: null
        description: 'Adam''s peak learning rate. `null` means `2.5e-4` for RAFT, of which only some layers
          are

          trained, and `6e-5` for other networks. In exact mode, the rate is a constant `1e-5`.'
      batch_norm:
        default: frozen
        description: '`frozen` keeps BatchNorm''s pretrained statistics. `train`, the default in exact
          mode, uses

          those of each single image, which [can raise the

          error](../docs/paper.md#against-the-exact-mode).'
        enum:
        - frozen
        - train
        type: string
      loss:
        default: smooth_l1
        description: 'Loss on the flow: `smooth_l1`, `l1`, or `l2` (the squared distance).'
        enum:
        - smooth_l1
        - l1
        - l2
        type: string
      limb_width:
        default: 3 %
        description: 'Width of the limbs that are drawn into the target flow, in % of the frame''s longer
          side or in

          px of the original video. The paper''s authors use `30 px` in videos of 1000 px.'
        pattern: ^(0*[1-9][0-9]*(\.[0-9]+)?|0+\.0*[1-9][0-9]*) ?(px|%)$
        type: string
    type: object
  FlowSettings:
    additionalProperties: false
    description: 'Settings that choose a dense optical flow estimator, and say how it is run.


      The estimator is RAFT, dense inverse search (DIS), a model from ptlflow, a user''s own network,

      or a folder of precomputed flows. The defaults of the fields are those of `raft_large`; other

      models override some of them.'
    properties:
      model:
        default: raft_large
        description: 'The flow estimator: `raft_large`, `raft_small`, or `dis` (dense inverse search,
          much faster

          and nearly as good for the pose). For [other sources](../docs/own-network.md), write

          `ptlflow:MODEL`, `FILE.py:FUNCTION` or `folder:PATH`.'
        pattern: ^((raft_large)|(raft_small)|(dis)|folder:((?:[^{}]|\{\w+\})+)|ptlflow:(raft|raft_small)|ptlflow:(\w+)|([^{}]+\.py):\w+)$
        type: string
      weights:
        anyOf:
        - pattern: ^[^{}]+$
          type: string
        - type: 'null'
        default: resources/downloads/raft-sintel/raft-sintel.pth
        description: 'A checkpoint of the network, such as a finetuned one. Only `raft_large` has a default.
          A

          ptlflow model also accepts a checkpoint name, such as `things`.'
      files:
        default: []
        description: 'Further files or folders that your own network reads, such as its config. If one
          changes, the

          network''s flows and finetunings are computed again.'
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
        description: 'Number of RAFT''s update iterations for each pair of frames. Other networks use
          their own

          default unless this key is set.'
      inference:
        default: fast
        description: 'The [mode](../docs/paper.md#the-fast-finetuning) of inference. `exact` runs the
          network as

          the paper''s authors do, and saves the flow near the person without rounding. With `fast`, RAFT

          stops iterating once the flow has converged.'
        enum:
        - fast
        - exact
        type: string
      precision:
        default: auto
        description: 'The network''s number format: `float32`, `tf32`, or for RAFT also `bfloat16` or
          `int8`. `tf32`

          is [faster on a GPU](../docs/cluster.md#gpus), and means float32 on a CPU. `auto` is bfloat16
          in

          the fast mode if the hardware supports it, and otherwise float32. On a CPU,

          [`int8`](../docs/method.md#raft-in-int8) applies to the pretrained network and to the frozen

          encoders of a fast finetuning; everything else runs as with `auto`.'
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
        description: 'Only for the guided method''s `crop_flow`: the number of pixels to which [the person''s

          crop](../docs/method.md#adapting-the-flow) is zoomed; more take longer. `null` is the area of
          a

          cropped frame, or 36 % of a whole one, but at most 110,000.'
      use_pose_motion:
        default: true
        description: 'Only for the guided method''s `crop_flow`: `false` is a control experiment, in which
          the pose

          only locates the person, and the motion of its joints is not used.'
        type: boolean
      fusion:
        default: full
        description: 'Only for the guided method''s `crop_flow`: `preview` is faster than `full`, as it
          skips the

          rounds of [merging candidate flows](../docs/fusion.md) whose gain is hardly visible.'
        enum:
        - full
        - preview
        type: string
    type: object
  FrameSettings:
    additionalProperties: false
    description: 'Settings that select the frames of a video to process, and the size they are scaled
      to.


      This is the config section `frames`. Only one of `step` and `rate` may be set, and only one of

      `width` and `max_side`.'
    properties:
      first:
        default: 1
        description: Index of the first frame to process, counted from 0 at `start`.
        minimum: 0
        type: integer
      step:
        anyOf:
        - minimum: 1
          type: integer
        - type: 'null'
        default: null
        description: Process every n-th frame; 5 unless `rate` is set.
      rate:
        anyOf:
        - exclusiveMinimum: 0
          type: number
        - type: 'null'
        default: null
        description: Frames to process per second, roughly; replaces `step`.
      count:
        anyOf:
        - minimum: 3
          type: integer
        - type: 'null'
        default: null
        description: 'Maximum number of frames to process. With this limit, `person: largest` selects
          the largest

          person at the start of the video, if MediaPipe finds a person there.'
      start:
        anyOf:
        - minimum: 0
          type: number
        - type: 'null'
        default: null
        description: Time in the video at which to start, in seconds.
      end:
        anyOf:
        - minimum: 0
          type: number
        - type: 'null'
        default: null
        description: Time in the video at which to stop, in seconds.
      width:
        anyOf:
        - minimum: 16
          type: integer
        - type: 'null'
        default: null
        description: Width in px to which the cropped frames are scaled.
      max_side:
        anyOf:
        - minimum: 16
          type: integer
        - type: 'null'
        default: null
        description: Scale the cropped frames down to this longer side in px; replaces `width`.
      jpeg:
        default: false
        description: '`true` compresses a video file''s scaled frames as JPEG, as the paper''s authors
          do.'
        type: boolean
    type: object
  Human36m:
    additionalProperties: false
    description: 'The config section `human36m`: the paths of Human3.6M, and the recordings to use.'
    properties:
      folder:
        default: data/h36m
        description: Folder of [Human3.6M](../docs/reproduce.md)'s videos.
        pattern: ^[^{}]+$
        type: string
      labels_3d:
        default: data/h36m/data_3d_h36m.npz
        description: VideoPose3D's 3D labels.
        pattern: ^[^{}]+$
        type: string
      labels_2d:
        default: data/h36m/data_2d_h36m_gt.npz
        description: VideoPose3D's 2D labels.
        pattern: ^[^{}]+$
        type: string
      raw:
        additionalProperties:
          pattern: ^[^{}]+$
          type: string
        default: {}
        description: 'For each subject, the folder or `.tgz` of the original `D3_Positions`. If set, the
          3D and 2D

          label files are generated from these.'
        type: object
      joints_2d:
        default: 17
        description: 'Joints in the 2D labels made from `raw`: 17 or 32.'
        enum:
        - 17
        - 32
        type: integer
      subjects:
        default:
        - S9
        - S11
        description: Subjects to use.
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
        description: Actions to use; all by default. `Walking` selects every take, `Walking 1` one.
      cameras:
        default:
        - '60457274'
        description: IDs of the cameras.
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
        description: '`true` leaves out three recordings of S9 whose labels are shifted.'
        type: boolean
    type: object
  MethodEntry:
    additionalProperties: false
    description: 'One entry under the config key `methods`: an algorithm, and the presets that it uses.


      A preset is a named group of settings, such as `raft` under `flows`. If keys have lists as

      values, the entry stands for a grid, with one method for each combination of the values.'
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
        description: '`guided`, `paper`, the controls `filter` and `drawn`, or `initial` (no refinement).'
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
        description: The preset that provides the initial pose and keypoints.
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
        description: The preset that estimates the initial flow; `paper` finetunes it.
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
        description: 'The flow preset that `guided` runs on zoomed crops of the person; by default the
          same as

          `flow`. `none` leaves the initial flow unchanged, and is the default for a folder of flows.'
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
        description: The preset for `paper`'s training; `none` skips it.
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
        description: The preset with the settings of the pose refinement.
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
        description: 'How often the pose and the flow improve each other in turn. The last of several
          cycles of

          `paper` changes only the flow. A method that leaves the flow unchanged has one cycle.'
      name:
        anyOf:
        - minLength: 1
          type: string
        - type: 'null'
        default: null
        description: 'The method''s name in the table; by default, that of the algorithm. If several rows
          have the

          same name, the presets in which they differ are appended.'
      compared_with:
        anyOf:
        - minLength: 1
          type: string
        - type: 'null'
        default: null
        description: 'The name of the baseline row for the paired differences; by default, the method''s
          initial

          estimate. A name that several rows share selects the one row with this method''s estimator.'
    required:
    - algorithm
    type: object
  SequenceEntry:
    additionalProperties: false
    description: 'One entry under the config key `sequences`: a video, its ground truth and its own settings.


      Any setting that the entry has overrides the value at the top level of the config.'
    properties:
      fps:
        anyOf:
        - exclusiveMinimum: 0
          type: number
        - type: 'null'
        default: null
        description: 'True frame rate of the recording in Hz, for a folder of images or a slow-motion
          video. The

          times and the rate in `frames` then refer to real time.'
      rotate:
        default: 0
        description: '[Rotate the video](../docs/own-video.md#a-video-on-its-side) clockwise by 90, 180
          or 270

          degrees. `crop`, `intrinsics`, estimates and labels then refer to the rotated video.'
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
        description: 'Focal length with its unit: `1500 px` of the original video, or `26 mm` (35 mm equivalent).

          By default, the file''s metadata is used, or 0.85 times the longer side.'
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
        description: '`[fx, fy, cx, cy]` of a calibrated camera in px of the original video, as in OpenCV.
          This

          overrides `focal_length`. Human3.6M and 3DPW come with their own intrinsics.'
      height:
        anyOf:
        - maximum: 2.6
          minimum: 0.4
          type: number
        - type: 'null'
        default: null
        description: The person's height in m; the guided method scales the joints and trajectory to it.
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
        description: 'The region to process: `[x, y, width, height]` in px of the original video, `person`
          for a

          crop that follows the person, or `null` for the whole image.'
      person:
        anyOf:
        - minimum: 1
          type: integer
        - const: largest
          type: string
        default: largest
        description: 'The person to process: a number from `people.png`, or `largest` for the one who
          is largest,

          most central and moves most. People in another tool''s keypoints are numbered by the same

          ranking.'
      detector:
        default: mediapipe
        description: 'The [person detector](../docs/detectors.md) of flowpose''s tracker: `mediapipe`,
          your own

          function such as `my.py:build`, or the name of a model on Hugging Face.'
        pattern: ^(mediapipe|[^{}]+\.py:\w+|[\w-][\w.-]*/[\w.-]+)$
        type: string
      landmarks:
        anyOf:
        - pattern: ^[^{}]+$
          type: string
        - type: 'null'
        default: null
        description: 'The file of [another landmark network](../docs/detectors.md#the-landmark-network)
          of

          MediaPipe, such as `pose_landmark_heavy.tflite`.'
      cuts:
        anyOf:
        - items:
            minimum: 0
            type: integer
          type: array
        - const: auto
          type: string
        default: auto
        description: 'The first frame of each [shot](../docs/own-video.md#shots) of an edited video, counted
          from

          0. `auto` detects the cuts, and `[]` treats the video as one continuous shot.'
      frames:
        $ref: '#/$defs/FrameSettings'
      estimators:
        default: {}
        description: Named presets of [pose estimators](#estimators), for methods to select.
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
        description: 'The estimator whose keypoints place the moving crop of `crop: person`, for all methods;

          `mediapipe` by default. If this estimator is flowpose''s own tracker, the sequence is also

          trimmed to begin and end with the tracked person.'
      video:
        description: A video, or a folder of numbered images.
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
        description: Ground-truth joints, in one of [these formats](../docs/own-estimates.md#formats).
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
        description: Ground-truth optical flow, given like `truth`.
      subject:
        anyOf:
        - minLength: 1
          type: string
        - type: 'null'
        default: null
        description: The subject's name, for tables and for `{subject}` in paths.
      action:
        anyOf:
        - minLength: 1
          type: string
        - type: 'null'
        default: null
        description: The action's name, for tables and for `{action}` in paths.
    required:
    - video
    type: object
  ThreeDpw:
    additionalProperties: false
    description: 'The config section `threedpw`: the folder of the 3DPW data set, and the videos to use.'
    properties:
      folder:
        default: data/3dpw
        description: The folder with `imageFiles` and `sequenceFiles` of [3DPW](../docs/benchmarks.md#3dpw).
        pattern: ^[^{}]*[^{}/]$
        type: string
      split:
        default: test
        description: '`train`, `validation` or `test`.'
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
        description: Videos to use, if not all, such as `[flat_guitar_01]`.
    type: object
  PaperWeights:
    additionalProperties: false
    description: 'The weights of the terms in the energy that the paper''s method minimises to refine
      a pose.


      The defaults are the values of the paper''s authors.'
    properties:
      prior:
        default: 400.0
        description: 'Weight of staying near the initial pose in [the paper''s

          energy](../docs/paper.md#5-pose-optimisation).'
        minimum: 0
        type: number
      temporal:
        default: 300.0
        description: Weight of the penalty on joint motion between frames.
        minimum: 0
        type: number
      bones:
        default: 10000.0
        description: Weight of the penalty on changes in bone length.
        minimum: 0
        type: number
      camera:
        default: 0.1
        description: Weight of the penalty on camera motion between frames.
        minimum: 0
        type: number
      keypoints:
        default: 0.01
        description: Weight of the reprojection error to the 2D keypoints.
        minimum: 0
        type: number
      flow:
        default: 0.01
        description: Weight of the gap between the joints' 2D motion and the flow.
        minimum: 0
        type: number
    type: object
  TermSettings:
    additionalProperties: false
    description: 'Settings of an additional, user-defined term in the energy of the paper''s pose refinement.


      The user writes a Python function that computes the term''s residual; see docs/extend.md.'
    properties:
      function:
        description: The function that computes the residual, such as `my_terms.py:acceleration`.
        pattern: ^[^{}]+\.py:\w+$
        type: string
      weight:
        description: Weight of the term in the energy; 0 switches it off.
        minimum: 0
        type: number
      files:
        default: []
        description: Files or folders that the function reads; if one changes, the pose is refined again.
        items:
          pattern: ^[^{}]+$
          type: string
        type: array
    required:
    - function
    - weight
    type: object
additionalProperties: false
description: 'The complete, validated config of the Snakemake workflow.


  A config names the videos and their ground truth, defines presets (named groups of settings

  under `estimators`, `flows`, `finetunings` and `refinements`), and lists the methods to compare.

  config/README.md explains every key.'
properties:
  fps:
    anyOf:
    - exclusiveMinimum: 0
      type: number
    - type: 'null'
    default: null
    description: 'True frame rate of the recording in Hz, for a folder of images or a slow-motion video.
      The

      times and the rate in `frames` then refer to real time.'
  rotate:
    default: 0
    description: '[Rotate the video](../docs/own-video.md#a-video-on-its-side) clockwise by 90, 180 or
      270

      degrees. `crop`, `intrinsics`, estimates and labels then refer to the rotated video.'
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
    description: 'Focal length with its unit: `1500 px` of the original video, or `26 mm` (35 mm equivalent).

      By default, the file''s metadata is used, or 0.85 times the longer side.'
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
    description: '`[fx, fy, cx, cy]` of a calibrated camera in px of the original video, as in OpenCV.
      This

      overrides `focal_length`. Human3.6M and 3DPW come with their own intrinsics.'
  height:
    anyOf:
    - maximum: 2.6
      minimum: 0.4
      type: number
    - type: 'null'
    default: null
    description: The person's height in m; the guided method scales the joints and trajectory to it.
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
    description: 'The region to process: `[x, y, width, height]` in px of the original video, `person`
      for a

      crop that follows the person, or `null` for the whole image.'
  person:
    anyOf:
    - minimum: 1
      type: integer
    - const: largest
      type: string
    default: largest
    description: 'The person to process: a number from `people.png`, or `largest` for the one who is largest,

      most central and moves most. People in another tool''s keypoints are numbered by the same

      ranking.'
  detector:
    default: mediapipe
    description: 'The [person detector](../docs/detectors.md) of flowpose''s tracker: `mediapipe`, your
      own

      function such as `my.py:build`, or the name of a model on Hugging Face.'
    pattern: ^(mediapipe|[^{}]+\.py:\w+|[\w-][\w.-]*/[\w.-]+)$
    type: string
  landmarks:
    anyOf:
    - pattern: ^[^{}]+$
      type: string
    - type: 'null'
    default: null
    description: 'The file of [another landmark network](../docs/detectors.md#the-landmark-network) of

      MediaPipe, such as `pose_landmark_heavy.tflite`.'
  cuts:
    anyOf:
    - items:
        minimum: 0
        type: integer
      type: array
    - const: auto
      type: string
    default: auto
    description: 'The first frame of each [shot](../docs/own-video.md#shots) of an edited video, counted
      from

      0. `auto` detects the cuts, and `[]` treats the video as one continuous shot.'
  frames:
    $ref: '#/$defs/FrameSettings'
  estimators:
    default: {}
    description: Named presets of [pose estimators](#estimators), for methods to select.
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
    description: 'The estimator whose keypoints place the moving crop of `crop: person`, for all methods;

      `mediapipe` by default. If this estimator is flowpose''s own tracker, the sequence is also

      trimmed to begin and end with the tracked person.'
  dataset:
    description: Name of the dataset; results are in `results/<dataset>/`.
    pattern: ^[A-Za-z0-9_][A-Za-z0-9_ -]*$
    type: string
  videos:
    anyOf:
    - pattern: ^[^{}]+$
      type: string
    - type: 'null'
    default: null
    description: A folder of videos, one video, or a folder of images.
  sequences:
    anyOf:
    - default: {}
      description: 'The name and [keys](#keys-of-a-sequence) of each sequence (one person in one video),
        or the

        path of a table of them. With `videos`, this adds keys to single videos of that folder.'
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
    description: 'The [ground-truth joints of many sequences](#ground-truth-of-many-sequences), with

      `{sequence}` in the path.'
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
    description: The ground-truth flow of many sequences, with `{sequence}` in the path.
  exclude:
    default: []
    description: Names of sequences to leave out; the tables list them as missing.
    items:
      minLength: 1
      type: string
    type: array
  flows:
    default: {}
    description: Named presets of [flow estimators](#flows).
    patternProperties:
      ^[\w-]+$:
        $ref: '#/$defs/FlowSettings'
    type: object
  finetunings:
    default: {}
    description: Named presets for [finetuning a flow network](#finetunings).
    patternProperties:
      ^[\w-]+$:
        $ref: '#/$defs/FinetuningSettings'
    type: object
  refinements:
    default: {}
    description: Named presets for [refining a pose](#refinements).
    patternProperties:
      ^[\w-]+$:
        anyOf:
        - additionalProperties: false
          description: 'Settings of the paper''s pose refinement, which minimises an energy with Adam.


            The defaults are the values of the paper''s authors.'
          properties:
            steps:
              default: 1500
              description: Maximum number of optimiser (Adam) steps for the pose.
              minimum: 1
              type: integer
            learning_rate:
              default: 0.001
              description: Adam's learning rate for the pose.
              exclusiveMinimum: 0
              type: number
            weights:
              $ref: '#/$defs/PaperWeights'
            terms:
              default: {}
              description: '[Additional energy terms](../docs/extend.md#a-new-term) of your own, by name.'
              patternProperties:
                ^[\w-]+$:
                  $ref: '#/$defs/TermSettings'
              type: object
          type: object
        - additionalProperties: false
          description: 'Settings of the guided method''s pose refinement, which fits a pose to keypoints
            and flow.


            In addition to the inherited weights of the energy, these settings choose the flow that is
            used,

            and switch single processing steps on or off.'
          properties:
            sigma_prior_m:
              default: 0.05
              description: 'Expected distance in m of a joint from the initial estimate, at the default
                `error_mm`. Each

                sigma divides one term of [the energy](../docs/method.md#refining-the-pose), so a smaller
                sigma

                makes that term stronger. Speeds are in m per 0.1 s.'
              exclusiveMinimum: 0
              type: number
            sigma_keypoint_m:
              default: 0.03
              description: Expected distance of a projected joint from its keypoint.
              exclusiveMinimum: 0
              type: number
            sigma_flow_m:
              default: 0.03
              description: Expected gap between a joint's 2D motion and the flow.
              exclusiveMinimum: 0
              type: number
            sigma_flow_per_speed:
              default: 0.2
              description: Fraction of a joint's speed added to `sigma_flow_m`, as fast flow is less accurate.
              exclusiveMinimum: 0
              type: number
            sigma_bone_m:
              default: 0.01
              description: Expected rate of change of a bone's length.
              exclusiveMinimum: 0
              type: number
            sigma_trunk_m:
              default: 0.05
              description: Expected rate of change of the hip-shoulder distance, as the back can bend.
              exclusiveMinimum: 0
              type: number
            sigma_contact_m:
              default: 0.02
              description: Expected speed of an ankle during ground contact.
              exclusiveMinimum: 0
              type: number
            sigma_stance_m:
              default: 0.004
              description: Expected ankle speed in a ground contact of 0.5 s.
              exclusiveMinimum: 0
              type: number
            sigma_acceleration_m:
              default: 0.05
              description: "Expected acceleration of a slow joint relative to the root, in m per (0.1\
                \ s)\xB2."
              exclusiveMinimum: 0
              type: number
            sigma_acceleration_per_speed:
              default: 0.3
              description: Fraction of a joint's speed that is added to `sigma_acceleration_m`.
              exclusiveMinimum: 0
              type: number
            sigma_root_xy_m:
              default: 0.1
              description: Expected root acceleration parallel to the image plane.
              exclusiveMinimum: 0
              type: number
            sigma_root_z_m:
              default: 0.004
              description: 'Expected root acceleration in depth. The default is small, because errors
                in the person''s

                scale look like motion in depth. In a jump, it rises up to `sigma_root_xy_m`.'
              exclusiveMinimum: 0
              type: number
            sigma_rotation_deg:
              default: 24.0
              description: Expected error of the initial pose's global orientation, at an `error_mm` of
                60.
              exclusiveMinimum: 0
              type: number
            flow:
              default: dense
              description: 'The flow against which the first cycle refines the pose: `dense` is the method''s
                initial

                flow; `sparse` is computed only at the keypoints, so that the pose needs no dense flow.'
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
              description: 'Whether flowpose''s [2D-to-3D lifting network](../docs/lifter.md) corrects
                the depth of the

                joints. The path of a file runs that network with other weights.'
            repair:
              default: true
              description: Whether left/right swaps, lost limbs and outliers are repaired.
              type: boolean
            follow_flow:
              default: true
              description: '`false` uses the flow only for `repair` and foot contacts.'
              type: boolean
          type: object
        - additionalProperties: false
          description: Settings of the baseline algorithm `filter`, which only smooths the pose over time.
          properties:
            filter:
              default: gaussian
              description: 'The temporal filter: `gaussian` or `savitzky_golay`. Both ignore camera motion.'
              enum:
              - gaussian
              - savitzky_golay
              type: string
          type: object
    type: object
  methods:
    default:
    - algorithm: guided
    description: The [methods](#methods) to run, as rows of the results table.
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
    description: 'The name of the method whose page and exports go directly into each sequence''s folder.
      The

      default is the last method without `compared_with`.'
  device:
    default: auto
    description: '`cpu`, `cuda`, or `auto` for a GPU if there is one.'
    enum:
    - auto
    - cpu
    - cuda
    type: string
  results:
    default: results
    description: Folder for all results.
    pattern: ^[^{}]*[^{}/]$
    type: string
  exports:
    default:
    - table.csv
    description: The [files](../docs/exports.md) to make if Snakemake is given no target.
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
    description: '`true` skips sequences whose files are missing.'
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
    description: The [metrics](../docs/results.md#metrics) of the tables, such as `[mpjpe_mm, epe_px]`.
  note:
    anyOf:
    - minLength: 1
      type: string
    - type: 'null'
    default: null
    description: A sentence that the tables add to their captions.
  downloads:
    default: {}
    description: '[Files to download](#downloads).'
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
    description: 'Settings of the rule `extract`, which processes [a whole data

      set](../docs/data-set.md#on-a-cluster).'
  custom:
    additionalProperties: true
    default: {}
    description: Any keys for [rules that you add](../workflow/rules/README.md#a-rule-of-your-own).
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
