# Five seeds of the paper's method in six clips of JHMDB. `make results-seeds` adds this file to config/jhmdb.yaml.
dataset: jhmdb-seeds

# The first clip of each of the test half's first six actions.
sequences:
  pullup-1: {video: "data/wild/JHMDB/pullup/girl_pull_ups_fitness_exercise_pullups_pullup_f_cm_np1_fr_med_1/frames"}
  push-1: {video: "data/wild/JHMDB/push/pushing_blocks_push_f_nm_np1_le_bad_2/frames"}
  run-1: {video: "data/wild/JHMDB/run/TrumanShow_run_f_nm_np1_ba_med_19/frames"}
  shoot_ball-1: {video: "data/wild/JHMDB/shoot_ball/PlayingBasketballGotWater_shoot_ball_f_nm_np1_ba_med_4/frames"}
  shoot_bow-1: {video: "data/wild/JHMDB/shoot_bow/Updatedvideoofmeshootingteamusaarchery_shoot_bow_f_nm_np1_ri_med_1/frames"}
  sit-1: {video: "data/wild/JHMDB/sit/TrumanShow_sit_f_nm_np1_le_med_37/frames"}
exclude: []
note: null

finetunings:
  fast: {seed: [0, 1, 2, 3, 4]}
methods:
  - {name: "the paper's method, fast mode", algorithm: paper, flow: raft-int8, cycles: 1}
  - {name: "control: fast mode without training", algorithm: paper, flow: raft-int8, finetuning: no-steps, cycles: 1}
