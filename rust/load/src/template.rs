//! Requests that are rendered once. For each use, only fixed-width decimal numbers in them are rewritten.

/// Number of digits in a [`Template::serial`] field.
pub const SERIAL_DIGITS: usize = 16;

/// A number that changes with each request: `first + ((number % count) * step + offset) / group`.
///
/// With the defaults it is `first + number % count`. To share one numbering, `step` connections use the offsets 0 to
/// `step - 1`. `group` consecutive numbers have the same value, so that for example ten connections publish in the same
/// service.
#[derive(Debug, Clone, Copy)]
pub struct Cycle {
    /// The smallest value.
    pub first: u64,
    /// Number of requests of one connection until the values repeat.
    pub count: u64,
    /// Number of connections that share the numbering.
    pub step: u64,
    /// Number of this connection among them.
    pub offset: u64,
    /// Number of consecutive numbers with the same value.
    pub group: u64,
}

impl Cycle {
    /// Create a cycle from `first` to `first + count - 1`.
    pub fn new(first: u64, count: u64) -> Self {
        Self { first, count: count.max(1), step: 1, offset: 0, group: 1 }
    }

    fn value(&self, number: u64) -> u64 {
        self.first + ((number % self.count) * self.step + self.offset) / self.group
    }
}

#[derive(Debug, Clone)]
enum Value {
    Cycle(Cycle),
    Serial,
}

#[derive(Debug, Clone)]
struct Field {
    at: usize,
    width: usize,
    value: Value,
}

/// A request, or a part of one, with fields for numbers. All renderings have the same length, so other fields can
/// contain it.
#[derive(Debug, Clone, Default)]
pub struct Template {
    bytes: Vec<u8>,
    fields: Vec<Field>,
}

impl Template {
    /// Create a template with fixed text.
    pub fn new(text: &str) -> Self {
        Self::default().text(text)
    }

    /// Append fixed text.
    pub fn text(mut self, text: &str) -> Self {
        self.bytes.extend_from_slice(text.as_bytes());
        self
    }

    /// Append a number that depends on how many requests the connection has sent.
    pub fn cycle(self, width: usize, cycle: Cycle) -> Self {
        self.field(width, Value::Cycle(cycle))
    }

    /// Append a number that is unique among all requests of all runs.
    pub fn serial(self) -> Self {
        self.field(SERIAL_DIGITS, Value::Serial)
    }

    /// Append another template.
    pub fn then(mut self, other: &Template) -> Self {
        let base = self.bytes.len();
        self.bytes.extend_from_slice(&other.bytes);
        self.fields.extend(other.fields.iter().map(|field| Field { at: field.at + base, ..field.clone() }));
        self
    }

    /// Return the template with fixed bytes before it, for example a header with its length.
    pub fn after(&self, prefix: &[u8]) -> Self {
        let head = Template { bytes: prefix.to_vec(), fields: Vec::new() };
        head.then(self)
    }

    fn field(mut self, width: usize, value: Value) -> Self {
        self.fields.push(Field { at: self.bytes.len(), width, value });
        self.bytes.resize(self.bytes.len() + width, b'0');
        self
    }

    /// Return the length of each rendering in bytes.
    pub fn len(&self) -> usize {
        self.bytes.len()
    }

    /// Render the request with this number (starting at 0) and append it to `out`.
    pub fn write(&self, number: u64, serial: u64, out: &mut Vec<u8>) {
        let base = out.len();
        out.extend_from_slice(&self.bytes);
        for field in &self.fields {
            let value = match &field.value {
                Value::Cycle(cycle) => cycle.value(number),
                Value::Serial => serial,
            };
            write_digits(value, &mut out[base + field.at..][..field.width]);
        }
    }
}

/// Write the last `digits.len()` decimal digits of `value`.
fn write_digits(mut value: u64, digits: &mut [u8]) {
    for digit in digits.iter_mut().rev() {
        *digit = b'0' + (value % 10) as u8;
        value /= 10;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rendered(template: &Template, number: u64, serial: u64) -> String {
        let mut out = Vec::new();
        template.write(number, serial, &mut out);
        assert_eq!(out.len(), template.len());
        String::from_utf8(out).expect("digits and text")
    }

    #[test]
    fn template_renders_numbers_in_place() {
        let template = Template::new("a").cycle(3, Cycle::new(7, 2)).text("b").serial();
        assert_eq!(rendered(&template, 0, 12), "a007b0000000000000012");
        assert_eq!(rendered(&template, 1, 12), "a008b0000000000000012");
        assert_eq!(rendered(&template, 2, 12), "a007b0000000000000012");
    }

    #[test]
    fn template_after_prefix_moves_numbers() {
        let template = Template::new("x").cycle(2, Cycle::new(5, 9)).after(b"\x00\x01");
        assert_eq!(rendered(&template, 3, 0), "\0\u{1}x08");
    }

    #[test]
    fn template_write_appends() {
        let mut out = b"before ".to_vec();
        Template::new("").cycle(2, Cycle::new(0, 100)).write(42, 0, &mut out);
        assert_eq!(out, b"before 42");
    }

    #[test]
    fn cycle_groups_ten_connections() {
        let members = |service: u64| {
            (0..64u64)
                .filter(|&offset| {
                    let cycle = Cycle { step: 64, offset, group: 10, ..Cycle::new(0, 20) };
                    (0..20).any(|number| cycle.value(number) == service)
                })
                .count()
        };
        assert_eq!((0..64 * 20 / 10).map(members).collect::<Vec<_>>(), vec![10; 128]);
    }
}
