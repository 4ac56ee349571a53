//! Finds the values that each macro fits.

use std::collections::{BTreeSet, HashMap, HashSet};

use super::names::{Name, Varying};
use super::quantities::{Block, Value};
use crate::lists::distinct;
use crate::report::wording::precedence::Precedence;

/// The index of a block, and that of one of its values.
pub(super) type ValueId = (usize, usize);

/// The values whose macros have the same prefix: those of one experiment, or those of all.
pub(super) struct Scope<'s> {
    pub(super) blocks: Vec<&'s Block<'s>>,
    /// Those of each block.
    names: Vec<Vec<Name>>,
    fits: HashMap<String, Vec<ValueId>>,
}

impl<'s> Scope<'s> {
    /// With several `experiments`, each block also gets the name that has their varying settings.
    pub(super) fn new(blocks: Vec<&'s Block<'s>>, experiments: Option<&Varying>) -> Self {
        let names = blocks.iter().map(|block| {
            let configuration = &block.configuration;
            let mut names = configuration.names.clone();
            names.extend(experiments.and_then(|varying| configuration.name_among(varying)));
            names
        });
        let mut scope = Scope {
            names: names.collect(),
            blocks,
            fits: HashMap::new(),
        };
        scope.fits = scope.find_fits();
        scope
    }

    fn find_fits(&self) -> HashMap<String, Vec<ValueId>> {
        let kind = |id: ValueId| {
            let stem = &self.blocks[id.0].configuration.stem;
            (stem, &self.value(id).ending)
        };
        let mut same_kind: HashMap<_, Vec<ValueId>> = HashMap::new();
        for id in self.ids() {
            same_kind.entry(kind(id)).or_default().push(id);
        }
        let mut claims: HashMap<String, BTreeSet<(Precedence, ValueId)>> = HashMap::new();
        // Many experiments have equal names, and each is looked up only once.
        let mut looked_up = HashSet::new();
        for id in self.ids() {
            for name in &self.names[id.0] {
                let claims = claims.entry(self.spell(id, name)).or_default();
                claims.insert((name.precedence, id));
                if looked_up.insert((kind(id), &name.words, &name.properties)) {
                    let others = same_kind[&kind(id)].iter();
                    let fitting =
                        others.filter(|other| self.blocks[other.0].configuration.fits(name));
                    claims.extend(fitting.map(|other| (Precedence::None, *other)));
                }
            }
        }
        let names = claims.into_iter();
        names
            .map(|(name, claims)| (name, self.unbeaten(&claims)))
            .collect()
    }

    /// Returns the values whose claim on a macro no other claim of their directory beats.
    fn unbeaten(&self, claims: &BTreeSet<(Precedence, ValueId)>) -> Vec<ValueId> {
        let directory = |id: ValueId| self.blocks[id.0].configuration.directory;
        // The claims are sorted, so the highest of each directory is inserted last.
        let highest: HashMap<usize, Precedence> = claims
            .iter()
            .map(|&(precedence, id)| (directory(id), precedence))
            .collect();
        let unbeaten = claims
            .iter()
            .filter(|(precedence, id)| *precedence == highest[&directory(*id)]);
        let ids: BTreeSet<ValueId> = unbeaten.map(|(_, id)| *id).collect();
        ids.into_iter().collect()
    }

    pub(super) fn ids(&self) -> impl Iterator<Item = ValueId> {
        let blocks = self.blocks.iter().enumerate();
        blocks.flat_map(|(at, block)| (0..block.values.len()).map(move |nth| (at, nth)))
    }

    pub(super) fn value(&self, (block, nth): ValueId) -> &'s Value {
        &self.blocks[block].values[nth]
    }

    fn spell(&self, id: ValueId, name: &Name) -> String {
        let stem = &self.blocks[id.0].configuration.stem;
        format!("{stem}{}{}", name.words, self.value(id).ending)
    }

    /// Returns the values that a macro of this scope fits.
    pub(super) fn fits(&self, name: &str) -> &[ValueId] {
        &self.fits[name]
    }

    /// Returns the shortest macro that fits only this value.
    pub(super) fn best_macro(&self, id: ValueId) -> Option<String> {
        let names = self.blocks[id.0].configuration.names.iter();
        let unique = names.filter(|name| self.fits(&self.spell(id, name)) == [id]);
        let best = unique.min_by_key(|name| (name.is_last_resort, name.words.len()))?;
        Some(self.spell(id, best))
    }

    /// Returns the macros of a block's values, without those of last resort. Those that begin alike
    /// follow each other.
    pub(super) fn usual_macros(&self, block: usize) -> Vec<String> {
        let names = self.names[block].iter().filter(|name| !name.is_last_resort);
        let mut words = distinct(names.map(|name| &name.words));
        words.sort_by_key(|words| words.len());
        let Block {
            configuration,
            values,
            ..
        } = self.blocks[block];
        let mut macros = Vec::new();
        for words in words {
            let endings = values.iter().map(|value| &value.ending);
            macros.extend(endings.map(|ending| format!("{}{words}{ending}", configuration.stem)));
        }
        macros
    }
}
