# What the rules of ../tables.smk call.
from flowpose.pipeline import name_method


def all_poses(wildcards):
    """The distinct poses of all cycles."""
    sequence = sequence_of(wildcards)
    cycles = range(sequence.settings.cycles + 1)
    return list(dict.fromkeys(pose_after(sequence, cycle) for cycle in cycles))


def pose_of_cycle(wildcards):
    return pose_after(sequence_of(wildcards), int(wildcards.cycle))


def flow_of_cycle(wildcards):
    return flow_after(sequence_of(wildcards), int(wildcards.cycle))


def network_flow_of_cycle(wildcards):
    """If our method finetunes the network, the network's own flow is scored, too."""
    sequence, cycle = sequence_of(wildcards), int(wildcards.cycle)
    if sequence.is_paper or sequence.settings.flow.adaptation != "finetune":
        return []
    return locate(sequence, f"network_flow_{cycle}.h5" if cycle else "flow_0.h5")


def sequences_of(variants):
    """All sequences of the first variant, then those of the next one."""
    titles = (f"{variant}/{name}" for variant in variants for name in dataset.sequences)
    return list(map(dataset.sequence, titles))


def pose_scores_of(variants):
    return [locate(sequence, "pose_scores.h5") for sequence in sequences_of(variants)]


def flow_scores_after(sequence, cycle):
    return locate(sequence, f"flow_scores_{cycle}.h5")


def all_flow_scores(sequence):
    return [flow_scores_after(sequence, k) for k in range(sequence.settings.cycles + 1)]


def scores_of_methods(wildcards):
    sequences = sequences_of(dataset.methods)
    return {
        "poses": pose_scores_of(dataset.methods),
        "flows": [path for sequence in sequences for path in all_flow_scores(sequence)],
    }


def table_contents(wildcards):
    """What the tables show apart from the scores, such as the names of the sequences."""
    return dataset.describe_tables()


def scores_of_rows(wildcards):
    """The scores of all sequences of a row of the ablation, then those of the next one."""
    rows = dataset.ablation_rows
    return {
        "poses": pose_scores_of(row.variant for row in rows),
        "flows": [
            flow_scores_after(sequence, cycle)
            for row in rows
            for sequence in sequences_of([row.variant])
            for cycle in ((0, row.cycle) if row.has_flow else ())
        ],
    }


def describe_rows(wildcards):
    return [
        {name: value for name, value in vars(row).items() if name != "variant"}
        | {"method": name_method(dataset.variants[row.variant])}
        for row in dataset.ablation_rows
    ]


def other_tables(wildcards):
    """The tables of other data sets. This config could not make them again."""
    paths = sorted(Path(FOLDER).glob("*/table.csv"))
    return [given(str(path)) for path in paths if path.parent.name != DATASET]
