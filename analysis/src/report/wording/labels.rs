//! Names a configuration by the settings that tell it from others.

use telegraft_formats::settings::Setting;

use super::english;
use crate::groups::group::Group;
use crate::groups::key::Key;
use crate::lists::distinct;
use crate::prose::join_non_empty;
use crate::report::context::varied::Distinctions;

/// Names a group's value of a key: `16 clients`, `batch 32`. ⚠ Cells of CSV and JSON have these
/// words, so a fault keeps its stored name.
pub(crate) fn phrase(key: Key, group: &Group<'_>) -> String {
    match key {
        Key::Of(Setting::Rate) => format!("{} offered", Setting::Rate.value(group.config())),
        Key::Of(Setting::Fault) if group.config().label_of(Setting::Fault).is_some() => {
            format!("the fault “{}”", Setting::Fault.amount(group.config()))
        }
        Key::Of(Setting::Fault) => english::setting(Setting::Fault, group.config()),
        key => key.phrase(group),
    }
}

/// Names a group among `all` others, for a sentence or a legend.
pub(crate) fn label_among(group: &Group<'_>, all: &[&Group<'_>]) -> String {
    group.with_counted_faults(Distinctions::among(all).label(&[group], None))
}

impl Distinctions {
    /// Names some points of one curve `along` a setting. They have several variants if their trial
    /// lengths differ.
    pub(crate) fn label(&self, points: &[&Group<'_>], along: Option<Setting>) -> String {
        self.label_with(points, along, &phrase)
    }

    /// Like [`Self::label`], with another function in place of [`phrase`].
    pub(crate) fn label_with(
        &self,
        points: &[&Group<'_>],
        along: Option<Setting>,
        phrase: &dyn Fn(Key, &Group<'_>) -> String,
    ) -> String {
        let first = points[0];
        let mut keys = self.keys(first);
        keys.retain(|key| Some(*key) != along.map(Key::Of) && key.value(first).is_some());
        let phrases = keys.into_iter().map(|key| match key {
            Key::Of(Setting::Variant) => {
                distinct(points.iter().map(|point| phrase(key, point))).join(" vs ")
            }
            _ => phrase(key, first),
        });
        join_non_empty(phrases, ", ")
    }
}
