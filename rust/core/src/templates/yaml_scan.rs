//! Finds the scalars of YAML that are no keys. It follows tokens and indentation, and builds no document.

use super::Layout;
use super::scalars::{end_of_line, end_of_string, skip_until};
use super::yaml::{Block, Place};

/// The top level, or a collection in brackets.
#[derive(Debug, Default)]
struct Level {
    /// The number of scalars before the node that a colon would make a key, and its column.
    node: Option<(usize, usize)>,
    is_map: bool,
    /// The present node is a key without any colon: in braces, or after a question mark.
    is_key: bool,
}

struct Scanner<'a> {
    text: &'a [u8],
    at: usize,
    line_start: usize,
    /// Columns of the open collections without brackets.
    indents: Vec<usize>,
    level: Level,
    outer: Vec<Level>,
    keys_outside_count: usize,
    has_alias_key: bool,
    layout: Layout,
}

pub(super) fn scan(text: &[u8]) -> Layout {
    let at = if text.starts_with("\u{feff}".as_bytes()) { 3 } else { 0 };
    let mut scanner = Scanner {
        text,
        at,
        line_start: at,
        indents: Vec::new(),
        level: Level::default(),
        outer: Vec::new(),
        keys_outside_count: 0,
        has_alias_key: false,
        layout: Layout::default(),
    };
    while scanner.at < text.len() {
        scanner.step();
    }
    if scanner.has_alias_key {
        scanner.layout.scalars.clear(); // any of them may be that key
    }
    scanner.layout
}

impl Scanner<'_> {
    fn is_blank(&self, at: usize) -> bool {
        self.text.get(at).is_none_or(|byte| b" \t\r\n".contains(byte))
    }

    fn is_in_flow(&self) -> bool {
        !self.outer.is_empty()
    }

    fn ends_word(&self, at: usize) -> bool {
        self.is_blank(at) || (self.is_in_flow() && b",[]{}".contains(&self.text[at]))
    }

    fn is_document_mark(&self, at: usize) -> bool {
        matches!(self.text.get(at..at + 3), Some(b"---" | b"...")) && self.is_blank(at + 3)
    }

    /// Return the column at which the further lines of a scalar begin at least.
    fn inner_column(&self) -> usize {
        self.indents.last().map_or(0, |indent| indent + 1)
    }

    fn open_collection(&mut self, column: usize) {
        if !self.is_in_flow() && column >= self.inner_column() {
            self.indents.push(column);
        }
        self.level.node = None;
    }

    fn step(&mut self) {
        let (text, start) = (self.text, self.at);
        self.at += 1;
        match text[start] {
            b' ' | b'\t' => {}
            b'\n' | b'\r' => {
                self.line_start = self.at;
                self.level.node = self.level.node.filter(|_| self.is_in_flow());
            }
            b'#' => {
                self.at = end_of_line(text, start);
                self.layout.comments.push(start..self.at);
            }
            b'%' if start == self.line_start => self.at = end_of_line(text, start),
            _ if start == self.line_start && self.is_document_mark(start) => {
                (self.at, self.level, self.keys_outside_count) = (start + 3, Level::default(), 0);
                self.indents.clear();
                self.outer.clear();
            }
            _ => self.token(start),
        }
    }

    fn token(&mut self, start: usize) {
        let (column, is_in_flow) = (start - self.line_start, self.is_in_flow());
        while !is_in_flow && self.level.node.is_none() && self.indents.last().is_some_and(|indent| *indent > column) {
            self.indents.pop();
        }
        match self.text[start] {
            b'-' if self.is_blank(self.at) => self.open_collection(column),
            b'?' if self.is_blank(self.at) => {
                self.open_collection(column);
                self.level.is_key = true;
            }
            b':' if self.is_blank(self.at) || (is_in_flow && self.level.node.is_some()) => {
                let (scalars_count, key_column) = self.level.node.unwrap_or((usize::MAX, column));
                self.layout.scalars.truncate(scalars_count);
                self.level.is_key &= !is_in_flow && self.level.node.is_some();
                self.open_collection(key_column);
            }
            b',' if is_in_flow => (self.level.node, self.level.is_key) = (None, self.level.is_map),
            b']' | b'}' if is_in_flow => {
                self.level = self.outer.pop().unwrap_or_default();
                self.keys_outside_count -= usize::from(self.level.is_key);
            }
            _ => {
                self.level.node.get_or_insert((self.layout.scalars.len(), column));
                self.node(start);
            }
        }
    }

    fn node(&mut self, start: usize) {
        let text = self.text;
        let place = match text[start] {
            bracket @ (b'[' | b'{') => {
                self.keys_outside_count += usize::from(self.level.is_key);
                let inner = Level { node: None, is_map: bracket == b'{', is_key: bracket == b'{' };
                return self.outer.push(std::mem::replace(&mut self.level, inner));
            }
            sign @ (b'&' | b'*' | b'!') => {
                self.at = (start + 1..).find(|at| self.ends_word(*at)).unwrap_or(text.len());
                let next = skip_until(text, self.at, |byte| byte != b' ');
                let has_colon = text[self.at - 1] == b':' || text.get(next) == Some(&b':');
                self.has_alias_key |= sign == b'*' && (self.level.is_key || has_colon);
                return;
            }
            b'|' | b'>' if !self.is_in_flow() => Place::Block(self.block(start)),
            quote @ (b'"' | b'\'') => {
                let Some(end) = self.end_of_quoted(quote) else { return self.at = text.len() };
                self.at = end;
                if quote == b'"' { Place::DoubleQuoted } else { Place::SingleQuoted }
            }
            _ => {
                self.at = self.end_of_plain();
                Place::Plain { is_in_flow: self.is_in_flow() }
            }
        };
        if !self.level.is_key && self.keys_outside_count == 0 {
            self.layout.scalars.push((start..self.at, super::Place::Yaml(place)));
        }
    }

    fn end_of_quoted(&self, quote: u8) -> Option<usize> {
        let mut end = end_of_string(self.text, self.at, &[quote], quote == b'"')?;
        while quote == b'\'' && self.text.get(end) == Some(&quote) {
            end = end_of_string(self.text, end + 1, &[quote], false)?;
        }
        Some(end)
    }

    fn end_of_plain(&self) -> usize {
        let text = self.text;
        let ends_at = |at: usize| self.ends_word(at) || (text[at] == b':' && self.ends_word(at + 1));
        let mut end = self.at;
        loop {
            end = (end..).find(|at| ends_at(*at)).unwrap_or(text.len());
            let next = skip_until(text, end, |byte| !b" \t\r\n".contains(&byte));
            let column = text[end..next].iter().rev().position(|byte| b"\r\n".contains(byte));
            let is_outside = column.is_some_and(|column| {
                (column < self.inner_column() && !self.is_in_flow()) || (column == 0 && self.is_document_mark(next))
            });
            if ends_at(next) || text[next] == b'#' || is_outside {
                return end;
            }
            end = next;
        }
    }

    /// Read a block scalar, and stop at the end of its last line with text.
    fn block(&mut self, start: usize) -> Block {
        let text = self.text;
        let header_end = skip_until(text, self.at, |byte| !b"+-123456789".contains(&byte));
        let header = &text[start..header_end];
        let column_min = self.inner_column().max(1);
        let digit = header.iter().find(|byte| byte.is_ascii_digit());
        let mut indent = digit.map(|digit| column_min + usize::from(digit - b'1'));
        let mut end = end_of_line(text, header_end);
        self.layout.comments.push(header_end..end);
        self.at = end;
        let line_break = if text[end..].starts_with(b"\r\n") { "\r\n" } else { "\n" };
        let (mut lines, mut breaks_count) = (Vec::new(), 0);
        while end < text.len() {
            let line_start = end + if text[end..].starts_with(b"\r\n") { 2 } else { 1 };
            let first = skip_until(text, line_start, |byte| byte != b' ');
            let column = first - line_start;
            (end, breaks_count) = (end_of_line(text, first), breaks_count + 1);
            if first == end && indent.is_none_or(|indent| column <= indent) {
                continue;
            }
            let indent = *indent.get_or_insert(column.max(column_min));
            if column < indent {
                break;
            }
            lines.push((breaks_count, line_start + indent..end));
            (self.at, breaks_count) = (end, 0);
        }
        let final_breaks_count =
            if header.contains(&b'+') { breaks_count } else { breaks_count.min(usize::from(!header.contains(&b'-'))) };
        let new_line = line_break.to_owned() + &" ".repeat(indent.filter(|_| !lines.is_empty()).unwrap_or(0));
        Block { is_folded: header[0] == b'>', lines, final_breaks_count, new_line }
    }
}
