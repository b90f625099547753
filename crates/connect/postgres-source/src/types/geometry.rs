//! The geometric types of PostgreSQL and PostGIS, mostly as well-known binary (WKB).

use bytes::{Buf, BufMut};
use connect_api::data::{Schema, SchemaBuilder, Type, Value};

use crate::schemas::{fields, semantic, structure};

const LITTLE_ENDIAN: u8 = 0x01;
const POINT: u32 = 0x01;
const LINE_STRING: u32 = 0x02;
const POLYGON: u32 = 0x03;
const HAS_SRID: u32 = 0x2000_0000;

#[derive(Debug, Clone, Copy)]
pub(super) enum Shape {
    Point,
    Line,
    Circle,
    Segment,
    Box,
    Path,
    Polygon,
    Geometry,
    Geography,
}

impl Shape {
    pub(super) fn named(name: &str) -> Option<Self> {
        Some(match name {
            "point" => Self::Point,
            "line" => Self::Line,
            "circle" => Self::Circle,
            "lseg" => Self::Segment,
            "box" => Self::Box,
            "path" => Self::Path,
            "polygon" => Self::Polygon,
            "geometry" => Self::Geometry,
            "geography" => Self::Geography,
            _ => return None,
        })
    }

    pub(super) fn schema(self) -> SchemaBuilder {
        let named =
            |name, doc: &str, kind| semantic(&format!("data.geometry.{name}"), kind).doc(doc);
        let number = |name| (name, Schema::required(Type::Float64));
        let wkb = ("wkb", Schema::required(Type::Bytes));
        let srid = ("srid", Schema::optional(Type::Int32));
        match self {
            Self::Point => {
                let wkb = ("wkb", Schema::optional(Type::Bytes));
                named("Point", "Geometry (POINT)", fields([number("x"), number("y"), wkb, srid]))
            }
            Self::Line => named("Line", "Geometry (LINE)", fields(["a", "b", "c"].map(number))),
            Self::Circle => {
                let center = ("center", Self::Point.schema().build());
                named("Circle", "Geometry (CIRCLE)", fields([center, number("radius")]))
            }
            Self::Geography => named("Geography", "Geography", fields([wkb, srid])),
            _ => {
                let keys = Schema::required(Type::String);
                let map = Schema::optional(Type::Map { values: keys.clone(), keys });
                named("Geometry", "Geometry", fields([wkb, srid, ("extensions", map)])).version(2)
            }
        }
    }

    pub(super) const fn zero_text(self) -> &'static str {
        match self {
            Self::Point | Self::Path | Self::Polygon => "0,0",
            Self::Line | Self::Circle => "0,0,0",
            Self::Segment | Self::Box => "0,0,0,0",
            // An empty collection.
            Self::Geometry | Self::Geography => "010700000000000000",
        }
    }

    pub(super) fn parse(self, text: &str, schema: &Schema) -> Option<Value> {
        if matches!(self, Self::Geometry | Self::Geography) {
            let wkb = hex::decode(text).ok()?;
            let srid = srid(&wkb);
            return Some(structure(schema, vec![Value::Bytes(wkb.into()), srid.into()]));
        }
        let number = |part: &str| part.trim_matches(|it| "()[]{}<>".contains(it)).parse().ok();
        let numbers: Vec<f64> = text.split(',').map(number).collect::<Option<_>>()?;
        let count = numbers.len() as u32 / 2;
        let point = |x: f64, y: f64| vec![x.into(), y.into(), wkb(&[POINT], &[x, y])];
        let figure = |name: &str, wkb| {
            let mut extensions = vec![("type".into(), name.into())];
            if matches!(self, Self::Path) {
                extensions.push(("closed".into(), text.starts_with('(').to_string().into()));
            }
            vec![wkb, Value::Null, Value::Map(extensions)]
        };
        let values = match (self, numbers.as_slice()) {
            (Self::Point, &[x, y]) => point(x, y),
            (Self::Line, &[a, b, c]) => vec![a.into(), b.into(), c.into()],
            (Self::Circle, &[x, y, radius]) => {
                vec![structure(&schema.fields().first()?.schema, point(x, y)), radius.into()]
            }
            (Self::Segment, _) => figure("lseg", wkb(&[LINE_STRING, count], &numbers)),
            (Self::Path, _) => figure("path", wkb(&[LINE_STRING, count], &numbers)),
            (Self::Box, &[x1, y1, x2, y2]) => {
                figure("box", wkb(&[POLYGON, 1, 5], &[x1, y1, x1, y2, x2, y2, x2, y1, x1, y1]))
            }
            (Self::Polygon, all @ &[x, y, ..]) => {
                figure("polygon", wkb(&[POLYGON, 1, count + 1], &[all, &[x, y]].concat()))
            }
            _ => return None,
        };
        Some(structure(schema, values))
    }
}

fn wkb(header: &[u32], coordinates: &[f64]) -> Value {
    let mut bytes = vec![LITTLE_ENDIAN];
    header.iter().for_each(|&number| bytes.put_u32_le(number));
    coordinates.iter().for_each(|&number| bytes.put_f64_le(number));
    Value::Bytes(bytes.into())
}

fn srid(mut wkb: &[u8]) -> Option<i32> {
    let is_little_endian = wkb.try_get_u8().ok()? == LITTLE_ENDIAN;
    let mut next =
        || if is_little_endian { wkb.try_get_u32_le().ok() } else { wkb.try_get_u32().ok() };
    (next()? & HAS_SRID != 0).then_some(next()?.cast_signed())
}
