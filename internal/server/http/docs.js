// Renders openapi.json as a page. It uses only text nodes, so the document's content is never executed.
'use strict';

let doc;

// make creates an element. Children are elements or strings.
function make(name, attributes, ...children) {
  const e = document.createElement(name);
  for (const [k, v] of Object.entries(attributes)) e.setAttribute(k, v);
  e.append(...children.filter((c) => c !== null && c !== undefined && c !== ''));
  return e;
}

function resolve(v) {
  while (v && v.$ref) v = v.$ref.slice(2).split('/').reduce((at, name) => at[name], doc);
  return v;
}

const refName = (v) => (v && v.$ref ? v.$ref.split('/').pop() : '');

// rich renders a description, formatting `code` spans.
function rich(text) {
  const p = make('span', {});
  (text || '').trim().split(/(`[^`]*`)/).forEach((part) => {
    p.append(part.startsWith('`') && part.length > 1 ? make('code', {}, part.slice(1, -1)) : part);
  });
  return p;
}

function kindOf(s) {
  if (s.const !== undefined) return JSON.stringify(s.const);
  if (s.enum) return s.enum.join(' | ');
  if (s.oneOf) return s.oneOf.map((one) => refName(one) || kindOf(resolve(one))).join(' or ');
  if (s.type === 'array' || (Array.isArray(s.type) && s.type.includes('array'))) return 'array of ' + (refName(s.items) || kindOf(resolve(s.items || {})));
  const kind = Array.isArray(s.type) ? s.type.join(' or ') : s.type || 'any';
  return s.format ? `${kind} (${s.format})` : kind;
}

// schema renders a schema. Named schemas are only referenced here and are listed at the end of the page.
function schema(s, top) {
  const name = refName(s);
  if (name && !top) return make('a', { href: '#schema-' + name, class: 'kind' }, name);
  s = resolve(s);
  const kind = kindOf(s);
  const label = kind === 'any' && s.description ? '' : make('span', { class: 'kind' }, kind); // the description is more informative
  const box = make('div', { class: 'schema' }, label, ' ', rich(s.description));
  const fields = s.properties || (s.items && !s.items.$ref && s.items.properties);
  const required = s.required || (s.items && s.items.required) || [];
  if (!fields) return box;
  const list = make('ul', {});
  for (const [field, inner] of Object.entries(fields)) {
    list.append(make('li', {}, make('code', {}, field), ' ', make('span', { class: 'required' }, required.includes(field) ? 'required ' : ''), schema(inner, false)));
  }
  box.append(list);
  return box;
}

function table(head, rows) {
  if (rows.length === 0) return null;
  return make('table', {}, make('tr', {}, ...head.map((h) => make('th', {}, h))), ...rows.map((r) => make('tr', {}, ...r.map((cell) => make('td', {}, cell)))));
}

function parameters(item, operation) {
  const all = [...(item.parameters || []), ...(operation.parameters || [])].map(resolve);
  return table(['Parameter', 'In', 'Description'], all.map((p) => [
    make('code', {}, p.name), p.in + (p.required ? ', required' : ''), make('span', {}, make('span', { class: 'kind' }, kindOf(resolve(p.schema))), ' ', rich(p.description)),
  ]));
}

function contents(content) {
  const rows = Object.entries(content || {}).map(([media, c]) => make('div', {}, make('code', {}, media), ' ', c.schema ? schema(c.schema, false) : ''));
  return make('div', {}, ...rows);
}

function responses(operation) {
  return table(['Status', 'Meaning', 'Body'], Object.entries(operation.responses).map(([status, r]) => {
    r = resolve(r);
    const headers = Object.keys(r.headers || {});
    return [make('code', {}, status), make('span', {}, rich(r.description), headers.length ? ` Headers: ${headers.join(', ')}.` : ''), contents(r.content)];
  }));
}

function operation(path, method, item) {
  const o = item[method];
  const id = `${method}-${path}`;
  const body = o.requestBody ? make('div', {}, make('h4', {}, 'Body'), contents(o.requestBody.content)) : null;
  return [id, make('details', { id },
    make('summary', {}, make('span', { class: 'method ' + method }, method.toUpperCase()), make('code', {}, path), make('span', { class: 'title' }, o.summary || '')),
    make('div', {}, make('p', {}, rich(o.description)), parameters(item, o), body, make('h4', {}, 'Responses'), responses(o)))];
}

// breakable lets a path wrap after each slash.
function breakable(text) {
  return text.split(/(?<=\/)/).flatMap((part, i) => (i === 0 ? [part] : [make('wbr', {}), part]));
}

// bodiless reports whether a HEAD operation only mirrors its GET, and so needs no entry of its own.
const bodiless = (item, method) => method === 'head' && item.get && JSON.stringify(item.head.responses) === JSON.stringify(item.get.responses);

function show() {
  const main = document.getElementById('main');
  const nav = document.getElementById('contents');
  main.replaceChildren(make('p', {}, rich(doc.info.description)));
  for (const tag of doc.tags) {
    const list = make('ul', {});
    nav.append(make('section', {}, make('h2', {}, tag.name), list));
    main.append(make('h2', {}, tag.name), make('p', {}, rich(tag.description)));
    for (const [path, item] of Object.entries(doc.paths)) {
      for (const method of ['get', 'head', 'post', 'put', 'delete']) {
        if (!item[method] || !item[method].tags.includes(tag.name) || bodiless(item, method)) continue;
        const [id, element] = operation(path, method, item);
        main.append(element);
        list.append(make('li', {}, make('a', { href: '#' + id }, ...breakable(`${method.toUpperCase()} ${path}`))));
      }
    }
  }
  main.append(make('h2', {}, 'schemas'));
  for (const [name, s] of Object.entries(doc.components.schemas)) {
    main.append(make('details', { id: 'schema-' + name }, make('summary', {}, make('code', {}, name)), make('div', {}, schema(s, true))));
  }
}

// unfold expands the section that the URL fragment refers to.
function unfold() {
  const target = document.getElementById(decodeURIComponent(location.hash.slice(1)));
  if (target && target.tagName === 'DETAILS') {
    target.open = true;
    target.scrollIntoView();
  }
}

document.getElementById('loading').hidden = false;
fetch('/openapi.json')
  .then((r) => r.json())
  .then((d) => { doc = d; show(); unfold(); window.addEventListener('hashchange', unfold); })
  .catch((err) => { document.getElementById('main').textContent = `Cannot display the API reference: ${err}`; });
