//! Finds the values that each macro fits.

use std::cmp::Reverse;

use rustc_hash::{FxHashMap, FxHashSet};

use super::names::{Name, Varying};
use super::quantities::{Block, Value};
use crate::lists::{distinct, grouped_by};
use crate::report::wording::precedence::Precedence;

/// The index of a block, and that of one of its values.
pub(super) type ValueId = (usize, usize);

/// The values whose macros have the same prefix: those of one experiment, or those of all.
pub(super) struct Scope<'s> {
    pub(super) blocks: Vec<&'s Block<'s>>,
    /// Those of each block.
    names: Vec<Vec<Name>>,
    fits: FxHashMap<String, Vec<ValueId>>,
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
            fits: FxHashMap::default(),
        };
        scope.fits = scope.find_fits();
        scope
    }

    fn find_fits(&self) -> FxHashMap<String, Vec<ValueId>> {
        let mut claims: FxHashMap<String, Vec<(Precedence, ValueId)>> = FxHashMap::default();
        for id in self.ids() {
            for name in &self.names[id.0] {
                let claims = claims.entry(self.spell(id, name)).or_default();
                claims.push((name.precedence, id));
            }
        }
        let stem = |block: usize| &self.blocks[block].configuration.stem;
        for same_stem in grouped_by(0..self.blocks.len(), |block| stem(*block)) {
            // Many configurations have equal names, and each is looked up only once.
            let names_of = |&block: &usize| self.names[block].iter().map(move |name| (name, block));
            let names = same_stem.iter().flat_map(names_of);
            for same_name in grouped_by(names, |&(name, _)| (&name.words, &name.properties)) {
                let (name, _) = same_name[0];
                let values = same_name
                    .iter()
                    .flat_map(|(_, block)| &self.blocks[*block].values);
                let endings: FxHashSet<&String> = values.map(|value| &value.ending).collect();
                let fitting = (same_stem.iter())
                    .filter(|block| self.blocks[**block].configuration.fits(name));
                for id in fitting.flat_map(|block| self.ids_of(*block)) {
                    if endings.contains(&self.value(id).ending) {
                        let claims = claims.entry(self.spell(id, name)).or_default();
                        claims.push((Precedence::None, id));
                    }
                }
            }
        }
        let names = claims.into_iter();
        names
            .map(|(name, claims)| (name, self.unbeaten(claims)))
            .collect()
    }

    /// Returns the values whose claim on a macro no other claim of their directory beats.
    fn unbeaten(&self, mut claims: Vec<(Precedence, ValueId)>) -> Vec<ValueId> {
        let directory = |id: ValueId| self.blocks[id.0].configuration.directory;
        claims.sort_by_key(|&(precedence, id)| (directory(id), Reverse(precedence)));
        let mut ids = Vec::new();
        for claims in claims.chunk_by(|one, next| directory(one.1) == directory(next.1)) {
            let highest = claims
                .iter()
                .take_while(|(precedence, _)| *precedence == claims[0].0);
            ids.extend(highest.map(|(_, id)| *id));
        }
        ids.sort_unstable();
        ids.dedup();
        ids
    }

    pub(super) fn ids(&self) -> impl Iterator<Item = ValueId> {
        (0..self.blocks.len()).flat_map(|block| self.ids_of(block))
    }

    fn ids_of(&self, block: usize) -> impl Iterator<Item = ValueId> {
        (0..self.blocks[block].values.len()).map(move |nth| (block, nth))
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
        let mut names: Vec<&Name> = self.blocks[id.0].configuration.names.iter().collect();
        names.sort_by_key(|name| (name.is_last_resort, name.words.len()));
        let mut macros = names.into_iter().map(|name| self.spell(id, name));
        macros.find(|name| self.fits(name) == [id])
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
