//! Writes scalars of YAML. One keeps its style if that can carry its values, and otherwise gets double quotes.

use super::Piece;
use super::scalars::{self, join, needs_escape, push_escaped};
use std::ops::Range;

/// A deeper block gets double quotes, because its indentation multiplies the size of a text with many lines.
const INDENT_BYTES_MAX: usize = 64;

pub(super) const NUMBER: &str =
    "readers of YAML for Go or JavaScript take it for a number: put quotes around the reference";

#[derive(Debug)]
pub(super) enum Place {
    Plain { is_in_flow: bool },
    SingleQuoted,
    DoubleQuoted,
    Block(Block),
}

#[derive(Debug)]
pub(super) struct Block {
    pub is_folded: bool,
    /// The lines with text, without their indentation, each with the number of line breaks before it.
    pub lines: Vec<(usize, Range<usize>)>,
    pub final_breaks_count: usize,
    /// The line break and the indentation that begin a further line.
    pub new_line: String,
}

/// Append a scalar. `split` returns the pieces of one line of a block.
pub(super) fn write<'a>(
    out: &mut String,
    place: &Place,
    pieces: &[Piece<'a>],
    split: impl Fn(&Range<usize>) -> Vec<Piece<'a>>,
) {
    let has_lines = pieces.iter().any(|piece| matches!(piece, Piece::Written(text) if text.contains(['\n', '\r'])));
    // At the ends of a line, spaces are indentation.
    let fits_lines = |text: &str| !text.is_empty() && text.trim_matches(' ') == text;
    let fits = scalars::values(pieces).all(|text| !text.contains(needs_escape) && (!has_lines || fits_lines(text)));
    match place {
        Place::Plain { is_in_flow } if fits && !has_lines && is_plain(pieces, *is_in_flow) => {
            out.push_str(&join(pieces))
        }
        Place::Plain { .. } => {
            out.push('"');
            push_double_quoted(out, pieces, has_lines, escape_written);
            out.push('"');
        }
        Place::SingleQuoted if fits => pieces.iter().for_each(|piece| match piece {
            Piece::Written(text) => out.push_str(text),
            Piece::Value(value) => out.push_str(&value.text.replace('\'', "''")),
        }),
        Place::SingleQuoted => {
            let mut inner = pieces.to_vec();
            if let [Piece::Written(first), .., Piece::Written(last)] = &mut inner[..] {
                (*first, *last) = (&first[1..], &last[..last.len() - 1]);
            }
            out.push('"');
            push_double_quoted(out, &inner, has_lines, |text| escape_written(&text.replace("''", "'")));
            out.push('"');
        }
        Place::DoubleQuoted => push_double_quoted(out, pieces, has_lines, str::to_owned),
        Place::Block(_) if fits => out.push_str(&join(pieces)),
        Place::Block(block)
            if !block.is_folded
                && block.new_line.len() <= INDENT_BYTES_MAX
                && scalars::values(pieces).all(fits_literal) =>
        {
            for piece in pieces {
                match piece {
                    Piece::Written(text) => out.push_str(text),
                    Piece::Value(value) => push_lines(out, value.text, &block.new_line),
                }
            }
        }
        Place::Block(block) => scalars::push_quoted(out, &read_block(block, split)),
    }
}

/// Return whether a literal block can carry a text with line breaks, such as a key in PEM.
fn fits_literal(text: &str) -> bool {
    !text.is_empty()
        && text.trim_matches([' ', '\n']) == text
        && !text.contains(|each| each != '\n' && needs_escape(each))
}

/// Append the lines of a text to a literal block. Empty ones get no indentation.
fn push_lines(out: &mut String, text: &str, new_line: &str) {
    for (number, line) in text.split('\n').enumerate() {
        if number > 0 {
            out.push_str(if line.is_empty() { new_line.trim_end_matches(' ') } else { new_line });
        }
        out.push_str(line);
    }
}

/// Escape text of the template for double quotes. Its line breaks stay: they are folded there in the same way.
fn escape_written(text: &str) -> String {
    text.replace('\\', "\\\\").replace('"', "\\\"")
}

fn push_double_quoted(out: &mut String, pieces: &[Piece<'_>], has_lines: bool, convert: impl Fn(&str) -> String) {
    for piece in pieces {
        match *piece {
            Piece::Written(text) => out.push_str(&convert(text)),
            Piece::Value(value) if has_lines => {
                let mut escaped = String::new();
                push_escaped(&mut escaped, value.text);
                out.push_str(&escaped.replace(' ', "\\x20"));
            }
            Piece::Value(value) => push_escaped(out, value.text),
        }
    }
}

fn read_block<'a>(block: &Block, split: impl Fn(&Range<usize>) -> Vec<Piece<'a>>) -> String {
    let (mut text, mut may_fold) = (String::new(), false);
    for (number, (breaks_count, line)) in block.lines.iter().enumerate() {
        let pieces = split(line);
        let is_indented = matches!(pieces[0], Piece::Written(first) if first.starts_with([' ', '\t']));
        let is_folded = may_fold && !is_indented;
        if is_folded && *breaks_count == 1 {
            text.push(' ');
        }
        text.push_str(&"\n".repeat(breaks_count - usize::from(is_folded || number == 0)));
        text.push_str(&join(&pieces));
        may_fold = block.is_folded && !is_indented;
    }
    text + &"\n".repeat(block.final_breaks_count)
}

/// Return whether every reader gets the text of these pieces without quotes.
fn is_plain(pieces: &[Piece<'_>], is_in_flow: bool) -> bool {
    let text = join(pieces);
    if scalars::is_literal(pieces) {
        return true;
    }
    let has_indicator = text.is_empty()
        || text.starts_with(|first| " :,[]{}#&*!|>'\"%@`".contains(first))
        || text == "?"
        || ["...", "---", "- ", "? "].iter().any(|mark| text.starts_with(mark))
        || text.ends_with([' ', ':'])
        || text.contains('\t')
        || text.contains(": ")
        || text.contains(" #")
        || (is_in_flow && text.contains(|each| ",[]{}?:".contains(each)));
    !has_indicator && !may_be_typed(&text.to_ascii_lowercase())
}

/// Return whether a scalar gets no quotes, although some readers take it for a number, such as `0_x1` or `e1`.
///
/// Quotes would change the contents of stored templates, so the server refuses such a text instead.
pub(super) fn is_number_for_some(place: &Place, pieces: &[Piece<'_>]) -> bool {
    let text = join(pieces).to_ascii_lowercase();
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(&text);
    let exponent = unsigned.strip_prefix('e').map(|rest| rest.strip_prefix(['+', '-']).unwrap_or(rest));
    let is_exponent = exponent.is_some_and(|it| !it.is_empty() && it.bytes().all(|byte| byte.is_ascii_digit()));
    let is_spaced = text.starts_with(['0', '+', '-']) && text.contains('_') && may_be_typed(&text.replace('_', ""));
    matches!(place, Place::Plain { is_in_flow } if (is_exponent || is_spaced) && is_plain(pieces, *is_in_flow))
}

/// Return whether YAML 1.1 or 1.2 might read a text in lower case as something other than a string.
fn may_be_typed(text: &str) -> bool {
    const WORDS: [&str; 14] =
        ["~", "null", "true", "false", "yes", "no", "on", "off", "y", "n", "=", "<<", ".inf", ".nan"];
    let text = text.strip_prefix(['+', '-']).unwrap_or(text);
    let has_only = |part: &str, signs: &[u8]| part.bytes().all(|byte| byte.is_ascii_digit() || signs.contains(&byte));
    let is_decimal = has_only(text, b"_:.e+-") && text.matches('.').count() <= 1 && !text.starts_with('e');
    let is_radix = matches!(text.get(..2), Some("0x" | "0o" | "0b")) && has_only(&text[2..], b"abcdef_");
    let is_date = matches!(text.split_once('-'), Some((year, _)) if year.len() == 4 && has_only(year, b""));
    WORDS.contains(&text) || is_decimal || is_radix || is_date
}
