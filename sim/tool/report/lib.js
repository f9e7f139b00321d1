// Helpers shared by the run page and the sweep report.

// html and svg create an element, as in html('p.rule', {title: 'a rule'}, 'some text', child). The attributes are
// optional. Strings always become text nodes, so data from a run is never interpreted as HTML.
const html = (tag, ...rest) => build(name => document.createElement(name), tag, rest);
const svg = (tag, ...rest) => build(name => document.createElementNS('http://www.w3.org/2000/svg', name), tag, rest);

function build(make, tag, rest) {
  const [name, ...classes] = tag.split('.');
  const element = make(name);
  const attributes = rest[0]?.constructor === Object ? rest.shift() : {};
  for (const [key, value] of Object.entries(attributes)) {
    if (key.startsWith('on')) element.addEventListener(key.slice(2), value);
    else if (value !== undefined && value !== false) element.setAttribute(key, value);
  }
  element.classList.add(...classes);
  return add(element, rest);
}

// add appends children: elements, strings, numbers, and nested arrays of them. It skips falsy values other than 0.
function add(element, children) {
  element.append(...children.flat(Infinity).filter(child => child || child === 0));
  return element;
}

// fill replaces the children of an element.
function fill(element, ...children) {
  element.replaceChildren();
  return add(element, children);
}

// data returns the text of an embedded data block, which package report has gzipped and Base64-encoded.
async function data(id) {
  const bytes = Uint8Array.from(atob(document.getElementById(id).textContent), byte => byte.charCodeAt(0));
  return new Response(new Blob([bytes]).stream().pipeThrough(new DecompressionStream('gzip'))).text();
}

const hasData = id => document.getElementById(id) !== null;

// openPage opens an HTML document in a new tab.
const openPage = text => open(URL.createObjectURL(new Blob([text], {type: 'text/html'})));

const grouped = n => Math.round(n).toLocaleString('en');
const count = (n, noun) => `${grouped(n)} ${noun}${n === 1 ? '' : 's'}`;
const seconds = ns => (Math.floor(ns / 1e3) / 1e6).toFixed(6) + ' s'; // rounded down to match the text output

// duration formats nanoseconds as seconds or milliseconds.
function duration(ns) {
  if (ns >= 1e11) return grouped(ns / 1e9) + ' s';
  return ns >= 1e9 ? (ns / 1e9).toPrecision(3) + ' s' : Math.round(ns / 1e6) + ' ms';
}

const button = (text, onclick, attributes) => html('button', {type: 'button', onclick, ...attributes}, text);

// command shows a command line with a button that copies it.
function command(line) {
  const copy = click => {
    navigator.clipboard?.writeText(line);
    click.target.textContent = 'copied';
    setTimeout(() => (click.target.textContent = 'copy'), 1500);
  };
  const parts = line.split(/(--[a-z]+)/).map((part, i) => i % 2 ? html('span.flag', part) : part);
  return html('div.command', html('code', parts), button('copy', copy));
}

// drawSummary draws labeled lists: what was tested, or the parameters of a run.
const drawSummary = rows =>
  html('dl.summary', rows.map(({label, heading, items}) =>
    [html('dt', label), html('dd', heading ? `${heading} ` : '', items?.join(', '))]));
