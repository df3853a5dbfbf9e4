//! Rules that select the clients of a gray release (docs/reference/rollouts.md describes the grammar).

use super::KeyParts;
use crate::limits::{
    CLIENT_LABEL_BYTES_MAX, CLIENT_LABELS_COUNT_MAX, GRAY_ADDRESSES_COUNT_MAX, GRAY_LABEL_CHARACTERS_MAX,
    GRAY_REQUIREMENTS_COUNT_MAX, GRAY_RULE_BYTES_MAX, GRAY_TAG_CHARACTERS_MAX, GRAY_VALUES_COUNT_MAX,
};
use std::borrow::Cow;
use std::net::IpAddr;
use std::sync::Arc;

/// 100 percent, in hundredths of a percent.
const WHOLE: u16 = 10_000;

/// Prefix of labels that an application sets itself (protocol/grpc.md section 2).
const APPLICATION_PREFIX: &str = "app_";

/// Client attributes that a rule can use.
#[derive(Debug, Clone, Copy, Default)]
pub struct ClientContext<'a> {
    /// Ip as reported by the client.
    pub ip: &'a str,
    /// The requested tag, or the client's own tag.
    pub tag: Option<&'a str>,
    /// Labels from the setup request of a gRPC connection; HTTP clients have none.
    pub labels: Option<&'a Arc<Labels>>,
}

/// Labels of a client by name.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Labels(Box<[(Box<str>, Box<str>)]>);

impl Labels {
    /// Collect labels. `app_<name>` sets the label `<name>` and takes precedence over a label of that name. Labels that
    /// are too long or too many are dropped, to limit the memory per client.
    pub fn new<'a>(pairs: impl Iterator<Item = (&'a str, &'a str)>) -> Self {
        let kept = pairs.filter(|(name, value)| name.len() + value.len() <= CLIENT_LABEL_BYTES_MAX);
        let mut pairs: Vec<(&str, bool, &str)> = kept
            .take(CLIENT_LABELS_COUNT_MAX)
            .map(|(name, value)| match name.strip_prefix(APPLICATION_PREFIX) {
                Some(name) => (name, false, value),
                None => (name, true, value),
            })
            .collect();
        pairs.sort_unstable();
        pairs.dedup_by_key(|(name, ..)| *name);
        Self(pairs.into_iter().map(|(name, _, value)| (name.into(), value.into())).collect())
    }

    /// Return the value of a label.
    pub fn get(&self, name: &str) -> Option<&str> {
        let at = self.0.binary_search_by(|(other, _)| (**other).cmp(name)).ok()?;
        Some(&self.0[at].1)
    }
}

/// A rule with its source text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rule {
    text: Box<str>,
    condition: Condition,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Condition {
    /// Sorted.
    Addresses(Box<[IpAddr]>),
    Tag,
    /// All requirements must be met.
    Labels(Box<[Requirement]>),
    Percent(Share),
    /// The same, with the positions that clients have for another config. So the releases of one change select the same
    /// clients.
    Step {
        share: Share,
        group: Box<str>,
        data_id: Box<str>,
    },
    /// The `tagv2` of Nacos: all requirements of one alternative must be met. Only its version 1.1.0 `is_multi`.
    Alternatives {
        alternatives: Box<[Box<[Requirement]>]>,
        is_multi: bool,
    },
}

/// The positions of the clients that a percentage selects.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Share {
    /// Hundredths of a percent.
    threshold: u16,
    /// Sorted positions that belong to the other side of the threshold. With them a rollout splits each service.
    exceptions: Box<[u16]>,
}

impl Share {
    /// Parse a percentage and its exceptions, as in `25~310~7004`.
    fn parse(text: &str) -> Option<Self> {
        let mut parts = text.split('~');
        let threshold = parse_percentage(parts.next()?)?;
        let exceptions: Box<[u16]> = parts.map(|part| part.parse().ok()).collect::<Option<_>>()?;
        exceptions.is_sorted().then_some(Self { threshold, exceptions })
    }

    fn contains(&self, position: u16) -> bool {
        (position < self.threshold) != self.exceptions.binary_search(&position).is_ok()
    }
}

/// Requirement for one label. A missing label counts as a different value.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Requirement {
    name: Box<str>,
    /// `None` means any value.
    values: Option<Box<[Box<str>]>>,
    is_negated: bool,
}

/// Reason for rejecting a rule.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RuleError {
    #[error("the type of a gray rule must be beta, tag, label or percent, or tagv2 or tagv2-multi, not '{0}'")]
    Kind(String),
    #[error("the rule of a gray release has {0} bytes, over {GRAY_RULE_BYTES_MAX}")]
    Long(usize),
    #[error("'{0}' in the addresses of a gray release is no IP address")]
    Address(String),
    #[error("a gray release needs 1 to {GRAY_ADDRESSES_COUNT_MAX} addresses, got {0}")]
    Addresses(usize),
    #[error("the tag '{0}' must have 1 to {GRAY_TAG_CHARACTERS_MAX} letters, digits or - _ . :")]
    Tag(String),
    #[error("the percentage '{0}' must be a number from 0 to 100 with at most two decimals")]
    Percentage(String),
    #[error("in the label expression, {expected} is expected where '{found}' stands")]
    Syntax { expected: &'static str, found: String },
    #[error("a label expression can have at most {GRAY_REQUIREMENTS_COUNT_MAX} parts")]
    Requirements,
    #[error("a label can be compared with at most {GRAY_VALUES_COUNT_MAX} values")]
    Values,
    #[error("the label '{0}' occurs twice between two ||")]
    Repeated(String),
}

impl Rule {
    /// Parse a rule of this kind: `beta` (comma-separated addresses), `tag`, `label` (an expression), `percent`,
    /// `step` (`percentage group/data id`), `tagv2` (`name=value,value`) or `tagv2-multi` (such terms, joined by `&&`
    /// and `||`).
    ///
    /// # Errors
    /// The text is invalid. The message is written for the author of the rule.
    pub fn parse(kind: &str, text: &str) -> Result<Self, RuleError> {
        let text = text.trim();
        if text.len() > GRAY_RULE_BYTES_MAX {
            return Err(RuleError::Long(text.len()));
        }
        let condition = match kind {
            "beta" => Condition::Addresses(addresses(text)?),
            "tag" if is_word(text, GRAY_TAG_CHARACTERS_MAX) => Condition::Tag,
            "tag" => return Err(RuleError::Tag(text.to_owned())),
            "label" => Condition::Labels(Expression { rest: text }.read()?),
            "percent" => Condition::Percent(Share::parse(text).ok_or_else(|| RuleError::Percentage(text.to_owned()))?),
            "step" => parse_step(text).ok_or_else(|| RuleError::Percentage(text.to_owned()))?,
            "tagv2" | "tagv2-multi" => {
                let is_multi = kind != "tagv2";
                Condition::Alternatives { alternatives: Expression { rest: text }.alternatives(is_multi)?, is_multi }
            }
            _ => return Err(RuleError::Kind(kind.to_owned())),
        };
        Ok(Self { text: text.into(), condition })
    }

    /// Return the kind, as accepted by `parse`.
    pub fn kind(&self) -> &'static str {
        match self.condition {
            Condition::Addresses(_) => "beta",
            Condition::Tag => "tag",
            Condition::Labels(_) => "label",
            Condition::Percent(_) => "percent",
            Condition::Step { .. } => "step",
            Condition::Alternatives { is_multi: false, .. } => "tagv2",
            Condition::Alternatives { is_multi: true, .. } => "tagv2-multi",
        }
    }

    /// Return the source text.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Return whether the rule selects a client for the release of this config.
    pub(super) fn matches(&self, key: KeyParts<'_>, client: &ClientContext<'_>) -> bool {
        let are_met = |requirements: &[Requirement]| {
            requirements.iter().all(|each| each.holds_for(client.labels.and_then(|labels| labels.get(&each.name))))
        };
        match &self.condition {
            Condition::Addresses(addresses) => {
                client.ip.parse::<IpAddr>().is_ok_and(|ip| addresses.binary_search(&ip).is_ok())
            }
            Condition::Tag => client.tag == Some(&*self.text),
            Condition::Labels(requirements) => are_met(requirements),
            Condition::Alternatives { alternatives, .. } => alternatives.iter().any(|each| are_met(each)),
            Condition::Percent(share) => share.contains(percent_position(key, client.ip)),
            Condition::Step { share, group, data_id } => {
                share.contains(percent_position(("", group, data_id), client.ip))
            }
        }
    }
}

impl Requirement {
    fn holds_for(&self, value: Option<&str>) -> bool {
        let is_met = match (value, &self.values) {
            (None, _) => false,
            (Some(_), None) => true,
            (Some(value), Some(values)) => values.iter().any(|wanted| **wanted == *value),
        };
        is_met != self.is_negated
    }
}

/// Return the position of a client among all clients of a config, from 0 to `WHOLE` - 1. It does not depend on the
/// percentage, so a higher percentage keeps all clients that already match.
fn percent_position((_, group, data_id): KeyParts<'_>, ip: &str) -> u16 {
    let mut hasher = md5::Context::new();
    for part in [data_id, "\u{2}", group, "\u{2}", ip] {
        hasher.consume(part);
    }
    let hash = hasher.finalize().0;
    let (first, _) = hash.split_first_chunk::<8>().expect("16 bytes");
    (u64::from_be_bytes(*first) % u64::from(WHOLE)) as u16
}

fn parse_step(text: &str) -> Option<Condition> {
    let (percentage, name) = text.split_once(' ')?;
    let (group, data_id) = name.split_once('/')?;
    Some(Condition::Step { share: Share::parse(percentage)?, group: group.into(), data_id: data_id.into() })
}

fn addresses(text: &str) -> Result<Box<[IpAddr]>, RuleError> {
    let items = text.split(',').map(str::trim).filter(|item| !item.is_empty());
    let read = |item: &str| item.parse::<IpAddr>().map_err(|_| RuleError::Address(item.to_owned()));
    let mut addresses = items.map(read).collect::<Result<Vec<_>, _>>()?;
    if !(1..=GRAY_ADDRESSES_COUNT_MAX).contains(&addresses.len()) {
        return Err(RuleError::Addresses(addresses.len()));
    }
    addresses.sort_unstable();
    Ok(addresses.into())
}

/// Parse a percentage such as `12`, `12.5` or `0.25`.
fn parse_percentage(text: &str) -> Option<u16> {
    let is_number =
        |digits: &str, most| (1..=most).contains(&digits.len()) && digits.bytes().all(|b| b.is_ascii_digit());
    let (whole, part) = match text.split_once('.') {
        Some((whole, part)) if is_number(part, 2) => (whole, Cow::from(format!("{part:0<2}"))),
        Some(_) => return None,
        None => (text, Cow::from("00")),
    };
    if !is_number(whole, 3) {
        return None;
    }
    let share = whole.parse::<u16>().ok()? * 100 + part.parse::<u16>().ok()?;
    (share <= WHOLE).then_some(share)
}

fn is_word_character(character: char) -> bool {
    character.is_alphanumeric() || matches!(character, '-' | '_' | '.' | ':')
}

fn is_word(text: &str, characters_max: usize) -> bool {
    (1..=characters_max).contains(&text.chars().count()) && text.chars().all(is_word_character)
}

/// The rest of a label expression that is not parsed yet.
#[derive(Clone, Copy)]
struct Expression<'a> {
    rest: &'a str,
}

impl<'a> Expression<'a> {
    fn read(mut self) -> Result<Box<[Requirement]>, RuleError> {
        let mut requirements = vec![self.requirement()?];
        while self.skip(",") {
            requirements.push(self.requirement()?);
            if requirements.len() > GRAY_REQUIREMENTS_COUNT_MAX {
                return Err(RuleError::Requirements);
            }
        }
        if self.rest.is_empty() { Ok(requirements.into()) } else { Err(self.expected("a comma or the end")) }
    }

    fn alternatives(mut self, is_multi: bool) -> Result<Box<[Box<[Requirement]>]>, RuleError> {
        let (mut alternatives, mut terms) = (Vec::new(), Vec::<Requirement>::new());
        for _ in 0..GRAY_REQUIREMENTS_COUNT_MAX {
            let name = self.word("the name of a label")?;
            if terms.iter().any(|term| *term.name == *name) {
                return Err(RuleError::Repeated(name.to_owned()));
            }
            if !self.skip("=") {
                return Err(self.expected("="));
            }
            terms.push(Requirement { name: name.into(), values: Some(self.words()?), is_negated: false });
            if is_multi && self.skip("&&") {
                continue;
            }
            alternatives.push(std::mem::take(&mut terms).into());
            if self.rest.is_empty() {
                return Ok(alternatives.into());
            }
            if !(is_multi && self.skip("||")) {
                let wanted = if is_multi { "a comma, &&, || or the end" } else { "a comma or the end (version 1.0.0)" };
                return Err(self.expected(wanted));
            }
        }
        Err(RuleError::Requirements)
    }

    fn requirement(&mut self) -> Result<Requirement, RuleError> {
        if self.skip("!") {
            return Ok(Requirement { name: self.word("the name of a label")?.into(), values: None, is_negated: true });
        }
        let name = self.word("the name of a label")?.into();
        if self.skip("!=") {
            return Ok(Requirement { name, values: Some([self.word("a value")?.into()].into()), is_negated: true });
        }
        if self.skip("==") || self.skip("=") {
            return Ok(Requirement { name, values: Some([self.word("a value")?.into()].into()), is_negated: false });
        }
        if self.rest.is_empty() || self.rest.starts_with(',') {
            return Ok(Requirement { name, values: None, is_negated: false });
        }
        const OPERATOR: &str = "one of = == != in notin";
        let at = *self;
        match self.word(OPERATOR)? {
            "in" => Ok(Requirement { name, values: Some(self.values()?), is_negated: false }),
            "notin" => Ok(Requirement { name, values: Some(self.values()?), is_negated: true }),
            _ => Err(at.expected(OPERATOR)),
        }
    }

    fn values(&mut self) -> Result<Box<[Box<str>]>, RuleError> {
        if !self.skip("(") {
            return Err(self.expected("( and values"));
        }
        let values = self.words()?;
        if self.skip(")") { Ok(values) } else { Err(self.expected("a comma or )")) }
    }

    /// Read values that are separated by commas.
    fn words(&mut self) -> Result<Box<[Box<str>]>, RuleError> {
        let mut values: Vec<Box<str>> = vec![self.word("a value")?.into()];
        while self.skip(",") {
            values.push(self.word("a value")?.into());
            if values.len() > GRAY_VALUES_COUNT_MAX {
                return Err(RuleError::Values);
            }
        }
        Ok(values.into())
    }

    fn word(&mut self, what: &'static str) -> Result<&'a str, RuleError> {
        let end = self.rest.find(|character| !is_word_character(character)).unwrap_or(self.rest.len());
        let (word, rest) = self.rest.split_at(end);
        if !is_word(word, GRAY_LABEL_CHARACTERS_MAX) {
            return Err(self.expected(what));
        }
        self.rest = rest.trim_start();
        Ok(word)
    }

    fn skip(&mut self, sign: &str) -> bool {
        let rest = self.rest.strip_prefix(sign);
        rest.inspect(|rest| self.rest = rest.trim_start()).is_some()
    }

    fn expected(&self, expected: &'static str) -> RuleError {
        let found: String = self.rest.chars().take(GRAY_LABEL_CHARACTERS_MAX).collect();
        RuleError::Syntax { expected, found: if found.is_empty() { "the end".to_owned() } else { found } }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: KeyParts<'static> = ("public", "G", "a.yaml");

    fn matches(expression: &str, pairs: &[(&str, &str)]) -> bool {
        let labels = Arc::new(Labels::new(pairs.iter().copied()));
        let rule = Rule::parse("label", expression).expect("an expression");
        rule.matches(KEY, &ClientContext { labels: Some(&labels), ..ClientContext::default() })
    }

    fn refusal(kind: &str, text: &str) -> String {
        Rule::parse(kind, text).expect_err("no rule").to_string()
    }

    #[test]
    fn label_expression_needs_all_its_parts() {
        let labels = [("env", "test"), ("zone", "b"), ("nacos.version", "3:1")];
        for yes in [
            "env=test",
            "env == test , zone in ( a , b )",
            "env",
            "!other",
            "env!=prod",
            "other != x",
            "zone notin (c)",
            "other notin (c)",
            "nacos.version=3:1",
            "in notin (in)",
        ] {
            assert!(matches(yes, &labels), "{yes}");
        }
        for no in ["env=test,zone=a", "env!=test", "!env", "other", "other=x", "zone notin (a,b)", "other in (x)"] {
            assert!(!matches(no, &labels), "{no}");
        }
    }

    #[test]
    fn missing_label_counts_as_a_different_value() {
        let client = ClientContext { ip: "10.0.0.1", ..ClientContext::default() };
        assert!(Rule::parse("label", "env!=test").unwrap().matches(KEY, &client));
        assert!(!Rule::parse("label", "env=test").unwrap().matches(KEY, &client));
    }

    #[test]
    fn invalid_rule_is_rejected_with_the_reason() {
        for (text, words) in [
            ("", "the name of a label is expected where 'the end'"),
            ("env=", "a value is expected where 'the end'"),
            ("env=a,", "the name of a label is expected"),
            ("env=a b", "a comma or the end is expected where 'b'"),
            ("env like a", "one of = == != in notin is expected where 'like a'"),
            ("env in a", "( and values is expected where 'a'"),
            ("env in ()", "a value is expected where ')'"),
            ("env in (a b)", "a comma or ) is expected where 'b)'"),
            ("env in (a", "a comma or ) is expected where 'the end'"),
            ("=a", "the name of a label is expected where '=a'"),
        ] {
            assert!(refusal("label", text).contains(words), "{text}: {}", refusal("label", text));
        }
        assert!(refusal("beta", "10.0.0.1,x").contains("'x' in the addresses"));
        assert!(refusal("beta", " , ").contains("got 0"));
        assert!(refusal("tag", "12345678901234567").contains("1 to 16 letters"));
        assert!(refusal("tag", "a b").contains("'a b'"));
        assert!(refusal("other", "x").contains("beta, tag, label or percent"));
        for text in ["", "-1", "101", "100.01", "1.", ".5", "1.234", "1e2", "x", "+5", "0001"] {
            assert!(refusal("percent", text).contains("0 to 100"), "{text}");
        }
    }

    #[test]
    fn rule_over_a_limit_is_rejected() {
        let many = |count: usize| vec!["10.0.0.1"; count].join(",");
        assert!(Rule::parse("beta", &many(GRAY_ADDRESSES_COUNT_MAX)).is_ok());
        assert!(refusal("beta", &many(GRAY_ADDRESSES_COUNT_MAX + 1)).contains("1 to 1000"));
        assert!(
            refusal("beta", &format!("10.0.0.1{}10.0.0.2", ",".repeat(GRAY_RULE_BYTES_MAX))).contains("over 65536")
        );
        assert!(Rule::parse("label", &vec!["a"; GRAY_REQUIREMENTS_COUNT_MAX].join(",")).is_ok());
        assert_eq!(
            Rule::parse("label", &vec!["a"; GRAY_REQUIREMENTS_COUNT_MAX + 1].join(",")),
            Err(RuleError::Requirements)
        );
        let values = |count: usize| format!("a in ({})", vec!["b"; count].join(","));
        assert!(Rule::parse("label", &values(GRAY_VALUES_COUNT_MAX)).is_ok());
        assert_eq!(Rule::parse("label", &values(GRAY_VALUES_COUNT_MAX + 1)), Err(RuleError::Values));
        assert!(Rule::parse("label", &"a".repeat(GRAY_LABEL_CHARACTERS_MAX)).is_ok());
        assert!(Rule::parse("label", &"a".repeat(GRAY_LABEL_CHARACTERS_MAX + 1)).is_err());
    }

    #[test]
    fn application_labels_take_precedence() {
        let labels = Labels::new([("zone", "a"), ("app_zone", "b"), ("AppName", "shop")].into_iter());
        assert_eq!(
            (labels.get("zone"), labels.get("AppName"), labels.get("app_zone")),
            (Some("b"), Some("shop"), None)
        );
        let long = "x".repeat(CLIENT_LABEL_BYTES_MAX);
        let names: Vec<String> = (0..CLIENT_LABELS_COUNT_MAX + 5).map(|number| format!("n{number}")).collect();
        let many = Labels::new(names.iter().map(|name| (name.as_str(), "v")).chain([("long", long.as_str())]));
        assert_eq!((many.0.len(), many.get("long")), (CLIENT_LABELS_COUNT_MAX, None));
    }

    #[test]
    fn step_selects_the_clients_of_the_config_that_it_names() {
        let step = Rule::parse("step", &format!("25 {}/{}", KEY.1, KEY.2)).unwrap();
        let percent = Rule::parse("percent", "25").unwrap();
        for number in 0..100 {
            let ip = format!("10.0.0.{number}");
            let client = ClientContext { ip: &ip, ..ClientContext::default() };
            assert_eq!(step.matches(("other", "other", "other"), &client), percent.matches(KEY, &client));
        }
        assert!(Rule::parse("step", "25").is_err());
    }

    #[test]
    fn exception_moves_a_position_to_the_other_side() {
        let client = ClientContext { ip: "10.0.0.1", ..ClientContext::default() };
        for (share, is_selected) in [("25~7", true), ("25~7~2203", false), ("5~2203", true), ("5~7", false)] {
            assert_eq!(Rule::parse("step", &format!("{share} G/a.yaml")).unwrap().matches(KEY, &client), is_selected);
        }
        assert!(Rule::parse("percent", "5~9~7").is_err());
    }

    /// This hash must never change: all nodes of a cluster, even with different versions, must agree, and clients must
    /// keep their position.
    #[test]
    fn percent_position_is_the_documented_hash() {
        assert_eq!(percent_position(KEY, "10.0.0.1"), 2203);
        let spread =
            (0..2000).filter(|number| percent_position(KEY, &format!("10.0.{}.{}", number / 250, number % 250)) < 2500);
        assert!((400..600).contains(&spread.count()), "a quarter of the clients is about a quarter");
    }
}
