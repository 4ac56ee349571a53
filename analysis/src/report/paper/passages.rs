//! Keeps the author's passages in the PDF. `main.tex` hides a section whose switch is not set, so a
//! passage there overrules the results.
//!
//! A passage is text in a conditional that no conditional of the template has. It is kept if the last
//! paper showed it, or if it has replaced a `\gap`.
//!
//! ⚠ If the template's conditional text is reworded, the last release's wording counts as a passage.

use std::collections::{BTreeMap, HashMap};

use super::conditionals::{Condition, Fragment, Switches, fragments};
use super::macros::MAIN_SYSTEMS;
use crate::lists::grouped_by;

const GAP: &str = "\\gap{";

/// Where the author's text begins in one branch of a section.
pub(super) struct Passage {
    /// For example `“How fast is the cluster?” (main.tex, line 251)`.
    pub(super) place: String,
    /// The switches that it needs, and that the results would have set otherwise.
    pub(super) overruled: Vec<String>,
}

/// The switches of a paper, and what they do to the author's text.
pub(super) struct Kept {
    pub(super) switches: Switches,
    /// The passages that the results would have hidden.
    pub(super) passages: Vec<Passage>,
    /// The passages that are about another main system, and that no earlier paper has shown.
    pub(super) unshown: Vec<Passage>,
}

/// A fragment of one of the author's files.
struct Written<'f> {
    file: &'f str,
    fragment: Fragment,
    is_passage: bool,
    /// Whether it is a passage, and a `\gap` of its branch is gone.
    fills_gap: bool,
}

/// Returns the switches that show the passages of these `files`, each a name and a text. The results
/// give the `wanted` switches, and the last paper had the `previous` ones.
///
/// # Errors
/// The passages that another main system would hide. No switch can keep them, because they would
/// then read as being about that system.
pub(super) fn keep(
    files: &[(String, String)],
    template: &str,
    wanted: &Switches,
    previous: Option<&Switches>,
) -> Result<Kept, Vec<Passage>> {
    let all = read(files, template, &(wanted | previous.unwrap_or(wanted)));
    let was_shown = |one: &Written<'_>| previous.is_some_and(|old| one.fragment.is_shown(old));
    let systems = MAIN_SYSTEMS.map(|switch| (switch, wanted.contains(switch)));
    let mut fixed = BTreeMap::from(systems);

    let (shown, hidden): (Vec<usize>, Vec<usize>) = (0..all.len())
        .filter(|at| all[*at].is_passage)
        .partition(|at| was_shown(&all[*at]));
    let mut lost = shown.clone();
    lost.retain(|at| !fix(&mut fixed, &all[*at].fragment));
    let mut unshown = hidden;
    unshown.retain(|at| all[*at].fills_gap && !fix(&mut fixed, &all[*at].fragment));
    unshown.retain(|at| is_on_other_system(&all[*at].fragment, wanted));
    // Without `generated/`, only the passages tell which system the paper was about.
    let is_on_this_system = |one: &Written<'_>| {
        let is_on_system = system_conditions(&one.fragment).next().is_some();
        one.is_passage && is_on_system && !is_on_other_system(&one.fragment, wanted)
    };
    if previous.is_none() && !all.iter().any(is_on_this_system) {
        lost = unshown.clone();
    }
    if !lost.is_empty() {
        return Err(passages(&all, &lost, previous.unwrap_or(wanted), wanted));
    }

    // A section that stays keeps its heading and its hypotheses too.
    for one in all.iter().filter(|one| was_shown(one)) {
        let is_overruled = |condition: &Condition| {
            fixed.get(&*condition.switch) == Some(&condition.is_set) && !condition.holds(wanted)
        };
        if one.fragment.conditions.iter().any(is_overruled) {
            fix(&mut fixed, &one.fragment);
        }
    }
    let mut switches = wanted.clone();
    for (switch, is_set) in fixed {
        switches.remove(switch);
        switches.extend(is_set.then(|| switch.to_owned()));
    }
    let is_kept = |at: &usize| {
        let fragment = &all[*at].fragment;
        all[*at].is_passage && fragment.is_shown(&switches) && !fragment.is_shown(wanted)
    };
    let kept: Vec<usize> = (0..all.len()).filter(is_kept).collect();
    Ok(Kept {
        passages: passages(&all, &kept, &switches, wanted),
        unshown: passages(&all, &unshown, &switches, wanted),
        switches,
    })
}

/// Fixes the switches that show a fragment. Returns false, and changes nothing, if one is fixed otherwise.
fn fix<'f>(fixed: &mut BTreeMap<&'f str, bool>, fragment: &'f Fragment) -> bool {
    let conditions = fragment.conditions.iter();
    let needed = conditions.map(|condition| (&*condition.switch, condition.is_set));
    let is_possible = (needed.clone()).all(|(switch, is_set)| fixed.get(switch) != Some(&!is_set));
    if is_possible {
        fixed.extend(needed);
    }
    is_possible
}

fn system_conditions(fragment: &Fragment) -> impl Iterator<Item = &Condition> {
    let conditions = fragment.conditions.iter();
    conditions.filter(|condition| MAIN_SYSTEMS.contains(&&*condition.switch))
}

fn is_on_other_system(fragment: &Fragment, switches: &Switches) -> bool {
    system_conditions(fragment).any(|condition| !condition.holds(switches))
}

/// Reads the files. Their conditions keep only the switches of the template and the `generated` ones,
/// because the author defines any others.
fn read<'f>(
    files: &'f [(String, String)],
    template: &str,
    generated: &Switches,
) -> Vec<Written<'f>> {
    let template = branches(&fragments(template));
    let is_ours = |condition: &Condition| {
        generated.contains(&condition.switch)
            || template.keys().any(|ours| ours.switch == condition.switch)
    };
    let mut names = Vec::new();
    let mut all = Vec::new();
    for (file, text) in files {
        for mut fragment in fragments(text) {
            fragment.conditions.retain(is_ours);
            names.push(file);
            all.push(fragment);
        }
    }
    let written = branches(&all);
    let classify = |(file, fragment): (&'f String, Fragment)| {
        let branch = fragment.conditions.last();
        let original = branch.and_then(|branch| template.get(branch));
        let words = format!(" {} ", fragment.text);
        // An older template may have had the same words under another condition.
        let is_passage = branch.is_some() && !template.values().any(|text| text.contains(&words));
        let gaps = |text: Option<&String>| text.map_or(0, |text| text.matches(GAP).count());
        let lacks_gap = gaps(branch.and_then(|branch| written.get(branch))) < gaps(original);
        Written {
            file,
            fills_gap: is_passage && lacks_gap,
            is_passage,
            fragment,
        }
    };
    names.into_iter().zip(all).map(classify).collect()
}

/// Returns the text under each innermost condition as one line, so that an editor's line breaks make no passage.
fn branches(fragments: &[Fragment]) -> HashMap<Condition, String> {
    let mut branches: HashMap<Condition, String> = HashMap::new();
    for fragment in fragments {
        if let Some(condition) = fragment.conditions.last() {
            let text = branches.entry(condition.clone()).or_insert(" ".to_owned());
            *text += &format!("{} ", fragment.text);
        }
    }
    branches
}

/// Returns one passage for each section with `chosen` fragments, under the heading that these `switches` show.
fn passages(
    all: &[Written<'_>],
    chosen: &[usize],
    switches: &Switches,
    wanted: &Switches,
) -> Vec<Passage> {
    let section = |at: usize| {
        let earlier = all[..=at].iter().rev();
        let earlier = earlier.take_while(|one| one.file == all[at].file);
        let mut shown = earlier.filter(|one| one.fragment.is_shown(switches));
        (all[at].file, shown.find_map(|one| one.fragment.heading()))
    };
    let passage = |same: Vec<usize>| {
        let (file, heading) = section(same[0]);
        let line = format!("{file}, line {}", all[same[0]].fragment.line);
        let conditions = same.iter().flat_map(|at| &all[*at].fragment.conditions);
        let overruled = conditions.filter(|condition| !condition.holds(wanted));
        Passage {
            place: heading.map_or(line.clone(), |heading| format!("“{heading}” ({line})")),
            overruled: overruled.map(|one| one.switch.clone()).collect(),
        }
    };
    let by_section = grouped_by(chosen.iter().copied(), |at| section(*at));
    by_section.into_iter().map(passage).collect()
}
