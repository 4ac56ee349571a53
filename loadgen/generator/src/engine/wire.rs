//! Compact encodings for the measurements that generators send to each other. Each module is for
//! `#[serde(with)]`.

/// A histogram in the binary format of HdrHistogram, as Base64.
pub(super) mod histogram {
    use base64::prelude::{BASE64_STANDARD, Engine as _};
    use hdrhistogram::Histogram;
    use hdrhistogram::serialization::{self as binary, Serializer as _, V2Serializer};
    use serde::{Deserialize as _, Deserializer, Serializer, de, ser};

    pub(crate) fn serialize<S: Serializer>(
        histogram: &Histogram<u64>,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        let mut bytes = Vec::new();
        let written = V2Serializer::new().serialize(histogram, &mut bytes);
        written.map_err(ser::Error::custom)?;
        serializer.serialize_str(&BASE64_STANDARD.encode(bytes))
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Histogram<u64>, D::Error> {
        let bytes = BASE64_STANDARD.decode(String::deserialize(deserializer)?);
        let bytes = bytes.map_err(de::Error::custom)?;
        let read = binary::Deserializer::new().deserialize(&mut bytes.as_slice());
        read.map_err(de::Error::custom)
    }
}

/// A [`histogram`] that may be missing.
pub(super) mod optional_histogram {
    use hdrhistogram::Histogram;
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    #[derive(Serialize, Deserialize)]
    struct Present(#[serde(with = "super::histogram")] Histogram<u64>);

    pub(crate) fn serialize<S: Serializer>(
        histogram: &Option<Histogram<u64>>,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        histogram.clone().map(Present).serialize(serializer)
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Option<Histogram<u64>>, D::Error> {
        Ok(Option::deserialize(deserializer)?.map(|Present(histogram)| histogram))
    }
}

/// A map as a list of pairs, because the keys of JSON must be strings.
pub(super) mod pairs {
    use std::collections::BTreeMap;

    use serde::{Deserialize as _, Deserializer, Serializer};

    use crate::driver::Trouble;

    type ErrorCounts = BTreeMap<Trouble, u64>;

    pub(crate) fn serialize<S: Serializer>(
        counts: &ErrorCounts,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(counts)
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<ErrorCounts, D::Error> {
        let pairs = Vec::<(Trouble, u64)>::deserialize(deserializer)?;
        Ok(pairs.into_iter().collect())
    }
}

/// A run-length encoded list. A ledger's bitmap is nearly all ones, and most time buckets of a
/// `Backlog` count no operations.
pub(super) mod run_length {
    use std::iter::repeat_n;

    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    pub(crate) fn serialize<T: Serialize + PartialEq, S: Serializer>(
        items: &[T],
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(items.chunk_by(T::eq).map(|run| (&run[0], run.len())))
    }

    pub(crate) fn deserialize<'de, T: Deserialize<'de> + Clone, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Vec<T>, D::Error> {
        let runs = Vec::<(T, usize)>::deserialize(deserializer)?.into_iter();
        Ok(runs.flat_map(|(item, len)| repeat_n(item, len)).collect())
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use crate::driver::Trouble;
    use crate::engine::ledger::Ledger;
    use crate::engine::recorder::{Counts, record_time};

    #[test]
    fn counts_survive_a_json_round_trip() {
        let mut sent = Counts {
            troubles: [(Trouble::Status(503), 2), (Trouble::Reset, 1)].into(),
            ..Counts::default()
        };
        for us in [3, 1_500, 1_500, 9_000_000] {
            record_time(&mut sent.response, Duration::from_micros(us));
        }
        for service in [None, Some(sent.response.clone())] {
            sent.service = service;
            let text = serde_json::to_string(&sent).unwrap();
            let arrived: Counts = serde_json::from_str(&text).unwrap();
            assert_eq!(arrived.troubles, sent.troubles);
            assert_eq!(arrived.response, sent.response);
            assert_eq!(arrived.service, sent.service);
        }
    }

    #[test]
    fn a_ledger_of_a_million_messages_takes_a_few_bytes() {
        let mut sent = Ledger::default();
        sent.acknowledged.insert_all(0..1_000_000);
        sent.acknowledged.remove(70_000);
        sent.unknown.insert(70_000);
        let text = serde_json::to_string(&sent).unwrap();
        assert!(text.len() < 300, "{text}");
        assert_eq!(serde_json::from_str::<Ledger>(&text).unwrap(), sent);
    }
}
