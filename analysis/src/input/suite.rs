//! The built-in suites. Reports decide by this table, and never by a suite's name.

#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::EnumString)]
#[strum(serialize_all = "lowercase")]
pub(crate) enum BuiltInSuite {
    #[strum(serialize = "exam", serialize = "full")]
    Exam,
    Default,
    Replicas,
    Conditions,
    Places,
    Peers,
    Delivery,
    Elections,
    Growth,
    Failover,
    Original,
}

/// Which of a paper's questions a suite answers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Coverage {
    /// The questions were written for it.
    All,
    /// Enough to take the place of an exam.
    Most,
    /// Too few to answer them beside other experiments.
    Few,
    /// It has a question of its own.
    None,
}

impl BuiltInSuite {
    /// Whether it varies settings around one main configuration.
    pub(crate) fn has_main_configuration(self) -> bool {
        match self {
            Self::Exam | Self::Conditions | Self::Places | Self::Peers | Self::Elections => true,
            Self::Default
            | Self::Replicas
            | Self::Delivery
            | Self::Growth
            | Self::Failover
            | Self::Original => false,
        }
    }

    pub(crate) fn coverage(self) -> Coverage {
        match self {
            Self::Exam => Coverage::All,
            Self::Default | Self::Replicas => Coverage::Most,
            Self::Conditions | Self::Places | Self::Peers | Self::Failover | Self::Original => {
                Coverage::Few
            }
            Self::Delivery | Self::Elections | Self::Growth => Coverage::None,
        }
    }
}

#[cfg(test)]
mod tests {
    use telegraft_formats::suite::built_in_suites;

    use super::*;

    #[test]
    fn every_built_in_suite_is_known() {
        for suite in built_in_suites() {
            assert!(suite.name.parse::<BuiltInSuite>().is_ok(), "{}", suite.name);
        }
    }
}
