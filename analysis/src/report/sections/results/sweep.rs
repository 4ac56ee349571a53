//! The effect of a swept setting, in one sentence.

use telegraft_formats::settings::Setting;

use crate::groups::group::Group;
use crate::groups::metric::Metric;
use crate::groups::pairing::difference;
use crate::input::op::ALL;
use crate::report::wording::context::Context;
use crate::report::wording::english;
use crate::report::wording::phrases::{
    self, ended_comparison, main_op, mix, replicas, verb_ending,
};
use crate::report::wording::varied::Varied;

/// Compares the middle and the last value of a setting with the first, on the curve of the usual cluster.
pub(crate) fn answer(context: &Context<'_>, varied: &Varied) -> Option<String> {
    let usual = context.usual_groups();
    let is_usual = |group: &&Group<'_>| usual.contains(group);
    let mut curves = context.curves(varied);
    curves.sort_by_key(|curve| (!curve.iter().any(is_usual), curve[0].is_open()));
    let mut sentences = curves.iter();
    sentences.find_map(|curve| sentence(context, varied.setting, curve))
}

fn sentence(context: &Context<'_>, setting: Setting, curve: &[&Group<'_>]) -> Option<String> {
    let mut counted = curve.iter().copied().filter(|it| !it.counted.is_empty());
    let base = counted.next()?;
    let tail = context.data.percentiles_or(&[990]).pop()?;
    let metric = if base.is_open() {
        Metric::Response(tail)
    } else {
        Metric::OkPerS
    };
    // At the ends of a sweep of reads, a configuration has only one kind of operation.
    let varies_mix = setting == Setting::Reads;
    let op = if varies_mix { ALL } else { main_op(base) };
    let of = |group: &Group<'_>| difference(group, base, op, metric);
    let compared: Vec<_> = counted.filter_map(|it| Some((it, of(it)?))).collect();
    let (last, of_last) = *compared.last()?;
    let (middle, of_middle) = compared[(compared.len() - 1) / 2];
    let (who, mut load) = (replicas(context, base), vec![base.any().workload.clone()]);
    let (effect, again) = if base.is_open() {
        let effect = format!(
            "the {} response time of {who} is {}",
            tail.name(),
            phrases::latency(of_middle)
        );
        (effect, phrases::latency(of_last))
    } else {
        if !varies_mix {
            load = vec![mix(context, base)];
        }
        let effect = format!(
            "{who} handle{} {}",
            verb_ending(base),
            phrases::operations(of_middle)
        );
        (effect, phrases::throughput(of_last, "", None))
    };
    let change = english::change(&[setting], middle.any(), base.any());
    let mut text = format!("{change}, {effect}");
    if compared.len() > 1 {
        text += &format!(
            "; with {}, {again}",
            english::second_value(setting, last.any())
        );
    }
    load.extend(phrases::load(context, base, &[setting]));
    let trials = of_middle.ratio.trials.min(of_last.ratio.trials);
    Some(ended_comparison(&text, &load, trials))
}
