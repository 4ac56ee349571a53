//! Draws experiments with a known truth, and checks their findings.

use telegraft_formats::results::LatencyUs;

use super::*;
use crate::groups::settings::CLOSED;
use crate::input::data::{Data, Source};
use crate::input::run::Run;
use crate::input::shards::tests::run;
use crate::report::context::Context;
use crate::report::document::Cell;
use crate::report::sections::results::sweep::effects::comparisons;
use crate::report::wording;
use crate::stats::simulation_tests::Random;

const SETTINGS: [Setting; 3] = [Setting::Clients, Setting::Rtt, Setting::Replicas];

/// The index of each setting's value.
type Levels = [usize; 3];

#[derive(Clone, Copy, PartialEq)]
enum Truth {
    NoEffect,
    /// Each value has one factor, in any order, so a peak may lie in the middle.
    Independent,
    /// One more factor applies only where all settings have left their first values.
    Interacting,
}

struct Experiment {
    data: Data,
    /// The true throughput, or the true median of an open loop. A run's `seed` is the index of its
    /// cell.
    cells: Vec<(Levels, f64)>,
    metric: Metric,
    trials: u32,
}

fn random_experiment(seed: u64, truth: Truth, noise: f64) -> Experiment {
    let mut random = Random(seed);
    let swept_settings = 1 + random.below(3);
    let trials = [1, 2, 3, 4, 5][random.below(5)];
    let is_open = random.below(2) == 0;
    let level_counts = [0, 1, 2].map(|setting_index| {
        if setting_index < swept_settings {
            2 + random.below(5 - swept_settings)
        } else {
            1
        }
    });
    let factors = level_counts.map(|_| {
        let has_effect = truth != Truth::NoEffect && random.below(3) > 0;
        [(); 5].map(|()| random.log_normal(if has_effect { 0.7 } else { 0.0 }))
    });
    let interaction = [0.2, 5.0][random.below(2)];
    let drift = [(); 6].map(|()| random.log_normal(0.1));
    let template = run("", &[1_000; 200], 0).rows.remove(0);
    let mut cells = Vec::new();
    let mut runs = Vec::new();
    for cell in 0..level_counts.iter().product() {
        let levels = [
            cell % level_counts[0],
            cell / level_counts[0] % level_counts[1],
            cell / level_counts[0] / level_counts[1],
        ];
        let mut value = 10_000.0
            * (0..3)
                .map(|setting_index| factors[setting_index][levels[setting_index]])
                .product::<f64>();
        if truth == Truth::Interacting && !levels[..swept_settings].contains(&0) {
            value *= interaction;
        }
        cells.push((levels, value));
        let is_missing = random.below(12) == 0;
        let is_invalid = random.below(12) == 0;
        if is_missing {
            continue;
        }
        for trial in 1..=trials {
            let mut row = template.clone();
            row.op = ALL.clone();
            row.trial = trial;
            row.seed = cell as u64;
            row.config_hash = cell.to_string();
            row.clients = 1 << levels[0];
            row.connections = row.clients;
            row.rtt_us = Some(5_000 * levels[1] as u64);
            row.replicas = 1 + 2 * levels[2];
            let mut measured = value * drift[trial as usize] * random.log_normal(noise);
            // Some cells lose their fifth trial. An invalid run's value is far off.
            if is_invalid || trial == 5 && random.below(4) == 0 {
                row.verdict = "invalid:generator-saturated".into();
                measured *= 100.0;
            }
            if is_open {
                row.response_p50_us = LatencyUs::Known(measured as u64);
                row.response_p99_us =
                    LatencyUs::Known((3.0 * measured * random.log_normal(noise)) as u64);
            } else {
                row.arrival = CLOSED.into();
                row.target_rate_per_s = None;
                row.ok_per_s = measured;
            }
            runs.push(Run::new(vec![row]));
        }
    }
    Experiment {
        data: Data {
            runs,
            sources: vec![Source::default()],
            ..Data::default()
        },
        cells,
        metric: if is_open {
            Metric::P50
        } else {
            Metric::AchievedPerS
        },
        trials,
    }
}

impl Experiment {
    fn cell(&self, group: &Group<'_>) -> (Levels, f64) {
        self.cells[usize::try_from(group.config().seed).unwrap()]
    }

    /// Returns the true ratio of two valid cells that differ only in the given setting.
    fn ratio(&self, from: &Group<'_>, to: &Group<'_>, setting_index: usize) -> Option<f64> {
        let [(one, before), (other, after)] = [from, to].map(|group| self.cell(group));
        let others_agree = (0..3).all(|at| at == setting_index || one[at] == other[at]);
        if !others_agree || from.included_runs.is_empty() || to.included_runs.is_empty() {
            return None;
        }
        Some(after / before)
    }
}

#[test]
fn the_largest_planted_effect_is_found_and_no_finding_contradicts_a_row() {
    check_planted_effects(|context, setting| context.effects(setting));
}

#[test]
#[should_panic(expected = "seed")]
fn the_first_curve_alone_misses_planted_effects() {
    check_planted_effects(|context, setting| {
        let mut curves = context.curves_of(setting);
        curves.truncate(1);
        effects(setting, &curves, 990.into())
    });
}

fn check_planted_effects(find: for<'c> fn(&'c Context<'c>, Setting) -> Vec<Effect<'c>>) {
    let mut planted = 0;
    let mut interactions = 0;
    let mut dependent = 0;
    for seed in 0..300 {
        let experiment = random_experiment(seed, Truth::Interacting, 0.01);
        let context = Context::new(&experiment.data);
        let groups = &context.groups;
        let is_tested = experiment.trials >= 3;
        for (setting_index, setting) in SETTINGS.into_iter().enumerate() {
            let effects = find(&context, setting);
            let case = format!("seed {seed}, {setting:?}");
            let truth = |step: &Step<'_>| {
                experiment
                    .ratio(step.from, step.to, setting_index)
                    .expect(&case)
            };
            for step in effects
                .iter()
                .flat_map(|effect| [&effect.largest, &effect.smallest])
            {
                assert!(step.distance(truth(step)) < 1.1, "{case}");
            }
            let all_pairs = groups
                .iter()
                .flat_map(|a| groups.iter().map(move |b| (a, b)));
            let largest = all_pairs
                .filter_map(|(a, b)| experiment.ratio(a, b, setting_index))
                .fold(1.0, f64::max);
            if largest < 2.0 {
                continue;
            }
            planted += 1;
            let effect = effects.first().expect(&case);
            let found = effect.largest.difference;
            assert_eq!(found.metric, experiment.metric, "{case}");
            assert!(effect.largest.distance(1.0) > largest / 1.1, "{case}");
            assert_eq!(
                [found.is_tested(), found.is_significant()],
                [is_tested; 2],
                "{case}"
            );
            if is_tested && effect.largest.distance(truth(&effect.smallest)) > 2.0 {
                interactions += 1;
                dependent += usize::from(effect.is_dependent);
            }
        }
        for peak in peaks(groups) {
            let highest = groups
                .iter()
                .filter_map(|group| group.ok_per_s(ALL))
                .fold(0.0, f64::max);
            assert_eq!(peak.group.ok_per_s(ALL), Some(highest), "seed {seed}");
        }
    }
    println!("{planted} planted effects, {interactions} interactions");
    assert!(planted > 300 && interactions > 100);
    assert_eq!(dependent, interactions);
}

/// Returns the share of the tested settings with an effect that `is_claimed`.
fn false_positive_rate(truth: Truth, is_claimed: fn(&Effect<'_>) -> bool) -> f64 {
    let mut settings = 0;
    let mut claims = 0;
    for seed in 0..600 {
        let experiment = random_experiment(seed, truth, 0.1);
        if experiment.trials >= 3 {
            let context = Context::new(&experiment.data);
            for effects in SETTINGS.map(|setting| context.effects(setting)) {
                settings += u32::from(!effects.is_empty());
                claims += u32::from(effects.iter().any(is_claimed));
            }
        }
    }
    println!("{claims} false alarms in {settings} settings");
    f64::from(claims) / f64::from(settings)
}

#[test]
fn the_false_positive_rate_is_below_6_percent() {
    let rate = false_positive_rate(Truth::NoEffect, |effect| {
        effect.largest.difference.is_significant() || effect.smallest.difference.is_significant()
    });
    assert!(rate < 0.06, "{rate}");
}

#[test]
fn independent_effects_are_seldom_called_dependent() {
    let rate = false_positive_rate(Truth::Independent, |effect| effect.is_dependent);
    assert!(rate < 0.06, "{rate}");
}

#[test]
fn the_table_seldom_calls_a_setting_without_an_effect_significant() {
    let mut settings = 0;
    let mut claims = 0;
    for seed in 0..600 {
        let experiment = random_experiment(seed, Truth::NoEffect, 0.1);
        if experiment.trials >= 3 {
            let table = wording::effects::table(&comparisons(&Context::new(&experiment.data)));
            for rows in table.rows.chunk_by(|one, next| one[0] == next[0]) {
                settings += 1;
                claims += u32::from(rows.concat().contains(&Cell::text("significant")));
            }
        }
    }
    // 5 % are expected, with a standard error of about 1 %.
    assert!(
        settings > 500 && claims * 100 < settings * 7,
        "{claims} of {settings}"
    );
}
