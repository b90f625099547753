// Builds and updates the DOM from elements and text nodes. Nothing is ever parsed as markup.

import { BASE } from "./base.js";

/** @typedef {Node | string | number | false | null | undefined | Children} Child */
/** @typedef {ReadonlyArray<Child>} Children */

/**
 * Attributes by name; `false`, `null` and `undefined` omit one. Also `on…` handlers, `style` as an
 * object, `value`, and `key`, by which `patch` recognises an element among its siblings.
 * @typedef {Record<string, unknown>} Props
 */

const SVG_TAGS = new Set("svg g path circle rect line polyline polygon text title".split(" "));

/** Control characters, direction marks and other invisible characters. Joiners belong to text. */
const INVISIBLE = /((?:(?![\u200c-\u200d])[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}])+)/u;
const INVISIBLE_IN_LINES = /((?:(?![\n\t\u200c-\u200d])[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}])+)/u;

/** @type {WeakMap<Node, Props>} */
const propsOf = new WeakMap();

/**
 * Creates an HTML or SVG element.
 * @template {string} T
 * @param {T} tag
 * @param {Props | null} [props]
 * @param {...Child} children
 * @returns {T extends keyof HTMLElementTagNameMap ? HTMLElementTagNameMap[T] : SVGElement}
 */
export function h(tag, props, ...children) {
  const element = SVG_TAGS.has(tag)
    ? document.createElementNS("http://www.w3.org/2000/svg", tag)
    : document.createElement(tag);
  for (const node of nodes(children)) element.append(node);
  applyProps(element, props ?? {});
  return /** @type {any} */ (element);
}

/**
 * Shows text from the cluster: invisible characters become visible, and right-to-left text cannot
 * reorder its neighbours.
 * @param {string} value
 * @param {{ multiline?: boolean }} [options] Whether to keep line breaks and tabs.
 */
export function text(value, { multiline = false } = {}) {
  const parts = value.split(multiline ? INVISIBLE_IN_LINES : INVISIBLE);
  const marked = parts.map((part, index) =>
    index % 2 ? h("span", { class: "escape" }, escapes(part)) : part,
  );
  return h("bdi", null, marked);
}

/**
 * Like `text`, for titles and labels, which cannot contain elements.
 * @param {string} value
 */
export function plain(value) {
  return value.replace(new RegExp(INVISIBLE, "gu"), escapes);
}

/**
 * @param {Child[]} items
 * @returns {Child[]}
 */
export function withCommas(items) {
  return items.map((item, index) => [index > 0 && ", ", item]);
}

/**
 * Makes the children of `parent` equal to these, but keeps the existing elements, with their focus,
 * selection and scroll position. A handler must therefore use `event.currentTarget`: the element
 * that it was created with may have been discarded.
 * @param {Element} parent
 * @param {...Child} children
 */
export function patch(parent, ...children) {
  const unused = Map.groupBy([...parent.childNodes].reverse(), identity);
  const wanted = nodes(children).map((node) => {
    const existing = unused.get(identity(node))?.pop();
    if (existing && existing !== node) update(existing, node);
    return existing ?? node;
  });
  for (const node of [...unused.values()].flat()) node.remove();
  const focused = document.activeElement;
  /** @type {Node | null} */
  let next = parent.firstChild;
  for (const node of wanted) {
    if (node === next) next = node.nextSibling;
    else parent.insertBefore(node, next);
  }
  // An element loses the focus when it moves.
  if (focused !== document.activeElement && focused instanceof HTMLElement) {
    focused.focus({ preventScroll: true });
  }
}

/** @param {Node} node */
function identity(node) {
  return `${node.nodeName} ${propsOf.get(node)?.key ?? ""}`;
}

/**
 * @param {Node} existing
 * @param {Node} model
 */
function update(existing, model) {
  if (existing instanceof HTMLElement || existing instanceof SVGElement) {
    patch(existing, [...model.childNodes]);
    applyProps(existing, propsOf.get(model) ?? {});
  } else if (existing.nodeValue !== model.nodeValue) {
    existing.nodeValue = model.nodeValue;
  }
}

/**
 * Applies only the props that have changed, so typed text and open details survive.
 * @param {HTMLElement | SVGElement} element
 * @param {Props} props
 */
function applyProps(element, props) {
  const previous = propsOf.get(element) ?? {};
  propsOf.set(element, props);
  for (const name in { ...previous, ...props }) {
    const value = props[name];
    if (name === "key" || value === previous[name]) continue;
    if (name.startsWith("on")) Reflect.set(element, name, value ?? null);
    else if (name === "value") Reflect.set(element, name, value ?? "");
    else if (name === "style") applyStyle(element.style, value ?? {});
    else if (value == null || value === false) element.removeAttribute(name);
    else element.setAttribute(name, attributeValue(name, String(value)));
  }
}

/**
 * @param {string} name
 * @param {string} value
 */
function attributeValue(name, value) {
  return (name === "href" || name === "src") && value.startsWith("/") ? BASE + value : value;
}

/**
 * The Content-Security-Policy forbids the attribute `style`, but not this interface.
 * @param {CSSStyleDeclaration} style
 * @param {{}} properties
 */
function applyStyle(style, properties) {
  for (const name of [...style]) style.removeProperty(name);
  for (const [name, value] of Object.entries(properties)) style.setProperty(name, String(value));
}

/**
 * @param {Child} child
 * @returns {Node[]}
 */
function nodes(child) {
  if (Array.isArray(child)) return child.flatMap(nodes);
  if (child == null || child === false || child === "") return [];
  return [child instanceof Node ? child : new Text(String(child))];
}

/** @param {string} characters */
function escapes(characters) {
  const escaped = [...characters].map((character) => {
    const hex = (character.codePointAt(0) ?? 0).toString(16).padStart(4, "0");
    return { "\n": "\\n", "\r": "\\r", "\t": "\\t" }[character] ?? `\\u${hex}`;
  });
  return escaped.join("");
}
