//! Finds the order of day, month and year that fits all dates of a file.

use jiff::civil::Date;
use serde::{Deserialize, Serialize};
use strum::{Display, EnumString, VariantArray, VariantNames};

use super::time::TimeError;
use crate::csv_reader::truncated;
use crate::workload::Step;

/// The order of day, month and year in the dates of an export.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    Serialize,
    Deserialize,
    Display,
    EnumString,
    VariantArray,
    VariantNames,
)]
#[strum(serialize_all = "lowercase", ascii_case_insensitive)]
pub enum DateOrder {
    /// Day, month, year, as in `31.12.25`.
    Dmy,
    /// Month, day, year, as in `12/31/25`.
    Mdy,
    /// Year, month, day, as in `25-12-31`.
    Ymd,
}

impl DateOrder {
    /// Returns the year, the month and the day from the three parts of a date.
    pub(super) fn year_month_day<T>(self, [first, second, third]: [T; 3]) -> [T; 3] {
        match self {
            DateOrder::Dmy => [third, second, first],
            DateOrder::Mdy => [third, first, second],
            DateOrder::Ymd => [first, second, third],
        }
    }

    pub(super) fn in_words(self) -> &'static str {
        match self {
            DateOrder::Dmy => "day, month, year",
            DateOrder::Mdy => "month, day, year",
            DateOrder::Ymd => "year, month, day",
        }
    }
}

/// A set of [`DateOrder`]s, with one bit for each.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct DateOrderSet(u8);

impl DateOrderSet {
    /// Returns the set of date orders for which `test` is true.
    pub(super) fn filter(test: impl Fn(DateOrder) -> bool) -> DateOrderSet {
        let mut bits = 0_u8;
        for &order in <DateOrder as VariantArray>::VARIANTS {
            if test(order) {
                bits |= 1 << order as u8;
            }
        }
        DateOrderSet(bits)
    }

    pub(super) fn has(self, order: DateOrder) -> bool {
        self.0 & (1 << order as u8) != 0
    }

    pub(super) fn iter(self) -> impl Iterator<Item = DateOrder> {
        let all = <DateOrder as VariantArray>::VARIANTS.iter().copied();
        all.filter(move |order| self.has(*order))
    }

    /// Returns the orders that both sets have; none if there is no such order.
    fn intersection(self, other: DateOrderSet) -> Option<DateOrderSet> {
        let bits = self.0 & other.0;
        if bits == 0 {
            None
        } else {
            Some(DateOrderSet(bits))
        }
    }

    /// Lists the options for these orders, for a message.
    pub(super) fn options(self) -> String {
        let option = |order: DateOrder| format!("--date-order {order} ({})", order.in_words());
        self.iter().map(option).collect::<Vec<_>>().join(" or ")
    }
}

/// A date as it is written in a file, before the order of its parts is known.
#[derive(Clone, Copy, Debug)]
pub(super) struct WrittenDate {
    /// The date's numbers from left to right. The name of a month is replaced by its number.
    numbers: [i16; 3],
    /// The orders that give a valid calendar date. There is at least one.
    orders: DateOrderSet,
}

impl WrittenDate {
    /// Returns `None` if none of the `orders` gives a valid calendar date.
    pub(super) fn new(numbers: [i16; 3], orders: DateOrderSet) -> Option<WrittenDate> {
        let exists = DateOrderSet::filter(|order| date(numbers, order).is_some());
        let orders = orders.intersection(exists)?;
        Some(WrittenDate { numbers, orders })
    }

    /// Returns the date in its first possible order. A row uses this until the order of its file is
    /// known.
    pub(super) fn provisional(self) -> Date {
        self.read(self.orders.iter().next().expect("a date has an order"))
    }

    /// Whether the provisional readings of two dates are the true number of days apart.
    pub(super) fn has_known_distance(self, other: WrittenDate) -> bool {
        self.orders == other.orders
            && (self.numbers == other.numbers || self.orders.0.is_power_of_two())
    }

    /// Whether the date begins with a four-digit year. A spreadsheet writes this form into the rows
    /// that it could convert, so such a date says nothing about the order in other rows.
    fn begins_with_full_year(self) -> bool {
        self.numbers[0] >= 100
    }

    fn read(self, order: DateOrder) -> Date {
        date(self.numbers, order).expect("the order fits the date")
    }
}

fn date(numbers: [i16; 3], order: DateOrder) -> Option<Date> {
    let [year, month, day] = order.year_month_day(numbers);
    let year = match year {
        0..80 => 2000 + year,
        80..100 => 1900 + year,
        _ => year,
    };
    Date::new(year, month.try_into().ok()?, day.try_into().ok()?).ok()
}

/// The first row that has a date.
struct FirstDate {
    line: u64,
    text: String,
    date: WrittenDate,
}

/// Narrows down the order of day, month and year as the dates of a file are read.
pub(super) struct OrderSearch {
    requested: Option<DateOrder>,
    /// The date orders that fit the dates of all operations so far.
    candidates: DateOrderSet,
    /// The last line that has ruled out an order.
    deciding_line: u64,
    /// The date orders that fit the dates of all skipped rows; none if those dates contradict each
    /// other.
    skipped_row_orders: Option<DateOrderSet>,
    first: Option<FirstDate>,
    /// The dates that had several possible readings, each with the index of its step.
    provisional: Vec<(u32, WrittenDate)>,
    /// Whether all operations have the same date.
    is_one_day: bool,
}

impl OrderSearch {
    pub(super) fn new(requested: Option<DateOrder>) -> Self {
        OrderSearch {
            requested,
            candidates: DateOrderSet::filter(|order| {
                requested.is_none_or(|requested| requested == order)
            }),
            deciding_line: 0,
            skipped_row_orders: Some(DateOrderSet::filter(|_| true)),
            first: None,
            provisional: Vec::new(),
            is_one_day: true,
        }
    }

    /// Records the date of the step at this position. `text` is the step's time as the file has it.
    pub(super) fn add(
        &mut self,
        date: WrittenDate,
        step: usize,
        line: u64,
        text: &str,
    ) -> Result<(), TimeError> {
        let candidates = self.candidates.intersection(date.orders);
        let candidates = candidates.ok_or_else(|| match self.requested {
            Some(requested) => TimeError::NotInOrder(truncated(text), requested),
            None => TimeError::OtherOrder(truncated(text), self.deciding_line),
        })?;
        if candidates != self.candidates {
            self.candidates = candidates;
            self.deciding_line = line;
        }
        let first = self.first.get_or_insert_with(|| FirstDate {
            line,
            text: truncated(text),
            date,
        });
        if self.requested.is_none()
            && first.date.begins_with_full_year() != date.begins_with_full_year()
        {
            return Err(TimeError::OtherOrder(truncated(text), first.line));
        }
        // The provisional reading is final if its order is the only one that still fits.
        let is_final = date.orders.iter().take(1).eq(candidates.iter());
        if !is_final {
            let step = u32::try_from(step).expect("the steps are bounded");
            self.provisional.push((step, date));
        }
        self.is_one_day &= date.numbers == first.date.numbers;
        Ok(())
    }

    /// Records the date of a skipped row. It can help to settle the order, but never causes an
    /// error.
    pub(super) fn add_skipped(&mut self, date: WrittenDate) {
        if !date.begins_with_full_year() {
            self.skipped_row_orders = self
                .skipped_row_orders
                .and_then(|orders| orders.intersection(date.orders));
        }
    }

    /// Chooses the date order, and corrects the steps' times to match it. Returns none for a file
    /// without dates.
    ///
    /// # Errors
    /// Several orders remain, and they give different dates. The error comes with its line.
    pub(super) fn choose_order(
        self,
        steps: &mut [Step],
    ) -> Result<Option<DateOrder>, (u64, TimeError)> {
        let Some(FirstDate { line, text, .. }) = self.first else {
            return Ok(None);
        };
        let skipped_row_orders = self
            .skipped_row_orders
            .and_then(|orders| orders.intersection(self.candidates));
        let candidates = skipped_row_orders.unwrap_or(self.candidates);
        // A date like 28.01.24 could also begin with its year, which does not change the replay of
        // a single day.
        let likely = DateOrderSet::filter(|order| !(self.is_one_day && order == DateOrder::Ymd));
        let remaining = candidates.intersection(likely).unwrap_or(candidates);
        let order = remaining.iter().next().expect("an order fits");
        for (step, date) in self.provisional {
            let day = date.read(order);
            if remaining.iter().any(|other| date.read(other) != day) {
                return Err((line, TimeError::AmbiguousDate(text, candidates)));
            }
            let shift = day.duration_since(date.provisional()).as_nanos();
            let due_ns = &mut steps[step as usize].due_ns;
            *due_ns = u64::try_from(i128::from(*due_ns) + shift).expect("dates begin with 1980");
        }
        Ok(Some(order))
    }
}
