//! Deserializes a record into a struct.

use serde::de::{DeserializeSeed, SeqAccess, Visitor};
use serde::{Deserializer, forward_to_deserialize_any};

use super::block::Record;
use super::error::{Cause, CsvError, truncated};
use super::head::Header;
use super::number::{self, DecimalMark};

/// A deserializer that yields the fields of a record in the order of the struct's columns.
#[derive(Clone, Copy)]
pub(super) struct Fields<'de> {
    pub(super) record: Record<'de>,
    pub(super) header: &'de Header,
}

impl<'de> Fields<'de> {
    /// Returns the field at a position in the file.
    #[inline]
    pub(super) fn text(self, index: usize) -> &'de str {
        let text = self.record.field(index);
        if self.header.has_space_after_separator && index > 0 {
            text.trim_prefix(' ')
        } else {
            text
        }
    }
}

impl<'de> Deserializer<'de> for Fields<'de> {
    type Error = CsvError;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, CsvError> {
        visitor.visit_seq(FieldCursor {
            fields: self,
            column: 0,
        })
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf option unit
        unit_struct newtype_struct seq tuple tuple_struct map struct enum identifier ignored_any
    }
}

/// Gives serde the fields of a record, one after the other.
struct FieldCursor<'de> {
    fields: Fields<'de>,
    column: usize,
}

impl<'de> SeqAccess<'de> for FieldCursor<'de> {
    type Error = CsvError;

    fn next_element_seed<T: DeserializeSeed<'de>>(
        &mut self,
        seed: T,
    ) -> Result<Option<T::Value>, CsvError> {
        let header = self.fields.header;
        let Some((column, position)) = header.positions.get(self.column) else {
            return Ok(None);
        };
        self.column += 1;
        let text = position.map_or("", |index| self.fields.text(index));
        if is_formula_error(text) {
            return Err(CsvError {
                column: Some(*column),
                cause: Cause::FormulaError(truncated(text)),
            });
        }
        let value = seed.deserialize(Field {
            text,
            is_column_missing: position.is_none(),
            decimal: header.decimal,
        });
        value.map(Some).map_err(|error| CsvError {
            column: error.column.or(Some(column)),
            ..error
        })
    }
}

/// Whether a spreadsheet has saved the error of a formula. In any language that is `#`, one word in
/// capitals, and `!` or `?`: `#REF!`, `#¿NOMBRE?`, `#ДЕЛ/0!`. Only `#N/A` and its translations may
/// lack the `!` or `?`.
pub fn is_formula_error(text: &str) -> bool {
    const MISSING: [&str; 5] = ["NV", "YOK", "HIÁNYZIK", "NEDOSTUPNÝ", "NENÍ_K_DISPOZICI"];
    let Some(name) = text.strip_prefix('#') else {
        return false;
    };
    let is_word = |word: &str| {
        let mut letters = word
            .chars()
            .filter(|character| !"¡¿/0._".contains(*character));
        letters.clone().count() > 1 && letters.all(char::is_uppercase)
    };
    match name.strip_suffix(['!', '?']) {
        Some(word) => is_word(word),
        // Most languages have two initials, as in `#N/A`.
        None if name.chars().count() == 3 && name.contains('/') => is_word(name),
        None => MISSING.contains(&name),
    }
}

/// One field. If the file lacks its column, the value is empty or 0.
#[derive(Clone, Copy)]
struct Field<'de> {
    text: &'de str,
    is_column_missing: bool,
    decimal: DecimalMark,
}

impl Field<'_> {
    fn whole(self) -> Result<u64, CsvError> {
        if self.is_column_missing {
            return Ok(0);
        }
        Ok(number::whole(self.text, self.decimal)?)
    }
}

/// Deserializes the integer types that are smaller than `u64`.
macro_rules! deserialize_narrow_integers {
    ($($method:ident $visit:ident $type:ty)*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, CsvError> {
            let number = <$type>::try_from(self.whole()?);
            visitor.$visit(number.map_err(|_| Cause::TooLarge(truncated(self.text)))?)
        }
    )*};
}

impl<'de> Deserializer<'de> for Field<'de> {
    type Error = CsvError;

    /// Deserializes a whole number or a text. A latency can be either.
    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, CsvError> {
        let text = self.text.trim_start();
        if text.starts_with(|first: char| first.is_ascii_digit()) {
            visitor.visit_u64(self.whole()?)
        } else {
            visitor.visit_borrowed_str(self.text)
        }
    }

    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, CsvError> {
        visitor.visit_borrowed_str(self.text)
    }

    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, CsvError> {
        visitor.visit_borrowed_str(self.text)
    }

    fn deserialize_u64<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, CsvError> {
        visitor.visit_u64(self.whole()?)
    }

    deserialize_narrow_integers! {
        deserialize_u8 visit_u8 u8
        deserialize_u16 visit_u16 u16
        deserialize_u32 visit_u32 u32
    }

    fn deserialize_f64<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, CsvError> {
        visitor.visit_f64(number::real(self.text, self.decimal)?)
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, CsvError> {
        let text = self.text.trim();
        if text.eq_ignore_ascii_case("true") {
            visitor.visit_bool(true)
        } else if text.eq_ignore_ascii_case("false") {
            visitor.visit_bool(false)
        } else {
            Err(Cause::NotBool(truncated(text)).into())
        }
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, CsvError> {
        if self.text.trim().is_empty() {
            visitor.visit_none()
        } else {
            visitor.visit_some(self)
        }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _name: &'static str,
        visitor: V,
    ) -> Result<V::Value, CsvError> {
        visitor.visit_newtype_struct(self)
    }

    forward_to_deserialize_any! {
        i8 i16 i32 i64 f32 char bytes byte_buf unit unit_struct seq tuple tuple_struct map struct
        enum identifier ignored_any
    }
}
