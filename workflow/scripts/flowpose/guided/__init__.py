"""The guided method: improve a person's 3D pose with optical flow, and the flow with the pose.

The method starts from an initial estimate of one person in a video: 2D keypoints, a rough 3D pose,
and the optical flow between consecutive frames. The flow shows how each joint really moves in the
image, so it reveals errors of the keypoints and constrains the 3D motion. The refined pose then
*guides* a second estimate of the flow around the person, which gives the method its name. Nothing
is trained on the video: the small networks that the method uses come with their weights. By
contrast, the method of the paper, in `flowpose.paper`, finetunes the flow network on each video.

The steps, in their order:

1. **Lifting** (`flowpose.estimates.lifting`). A small network predicts the depth of the joints from
   the 2D keypoints. If there are only keypoints, this gives the initial 3D pose of any method. The
   network runs again at the start of step 3, on the repaired inputs, where it also corrects the
   depth of another estimator's pose.
2. **Repair** (`refinement.preparation`). Left/right swaps are found with the flow and undone. So
   are sudden flips of the depth. Limbs that the detector has lost are recovered by tracking, and
   outliers are dropped.
3. **Refinement** (`refinement.energy`, `refinement.solver`). Nonlinear least squares finds a pose
   sequence that stays near the estimate, projects onto the keypoints, moves with the flow, keeps
   its bone lengths and is smooth. Then `lifting.feet` adds heels and toes.
4. **World frame** (`world`). The camera's rotation, which is estimated from the background before
   step 2, is removed from the pose. The direction of gravity and the height of the ground are
   estimated from the person's postures.
5. **Expected errors** (`expected_errors`). Each joint is classified as visible or guessed, and each
   joint angle gets an expected error in degrees. This step does not change the pose, and runs only
   when a `flowpose.Person` is asked for these values.
6. **Flow adaptation** (`adaptation`). The flow is estimated again on zoomed crops of each person.
   The pose proposes how the limbs move, and a small network chooses for each pixel among this and
   other candidate flows, by how well they explain the images.

There are two entry points: `refine_pose.refine_pose` runs steps 2 to 4, and `adapt_flow.GuidedFlow`
runs step 6. docs/explanations/method.md describes the method and its accuracy.
"""
