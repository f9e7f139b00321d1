// What both pages use.

// html and svg make an element: html('p.rule', {title: 'a rule'}, 'some text', child). The attributes may be left out.
// Text always becomes a text node: nothing that a run or a peer says is ever read as HTML.
const html = (tag, ...rest) => build(name => document.createElement(name), tag, rest);
const svg = (tag, ...rest) => build(name => document.createElementNS('http://www.w3.org/2000/svg', name), tag, rest);

function build(make, tag, rest) {
  const [name, ...classes] = tag.split('.'), element = make(name);
  const attributes = rest[0]?.constructor === Object ? rest.shift() : {};
  for (const [key, value] of Object.entries(attributes)) {
    if (key.startsWith('on')) element.addEventListener(key.slice(2), value);
    else if (value !== undefined && value !== false) element.setAttribute(key, value);
  }
  element.classList.add(...classes);
  return add(element, rest);
}

// add adds children: elements, texts, numbers, and lists of them. It leaves out what is empty.
function add(element, children) {
  element.append(...children.flat(Infinity).filter(child => child || child === 0));
  return element;
}

// fill replaces all that an element holds.
function fill(element, ...children) {
  element.replaceChildren();
  return add(element, children);
}

// data reads a block of data in the page. Package page compresses it.
async function data(id) {
  const bytes = Uint8Array.from(atob(document.getElementById(id).textContent), byte => byte.charCodeAt(0));
  return new Response(new Blob([bytes]).stream().pipeThrough(new DecompressionStream('gzip'))).text();
}

const hasData = id => document.getElementById(id) !== null;

// openPage opens a whole page that is part of the data.
const openPage = text => open(URL.createObjectURL(new Blob([text], {type: 'text/html'})));

const grouped = n => Math.round(n).toLocaleString('en');
const count = (n, noun) => `${grouped(n)} ${noun}${n === 1 ? '' : 's'}`;
const seconds = ns => (ns / 1e9).toFixed(6) + ' s';

// span is a length of time as a person says it.
function span(ns) {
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
  return html('div.command', html('code', line), button('copy', copy));
}
