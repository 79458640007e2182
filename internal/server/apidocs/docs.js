// Renders openapi.json as a page from which requests can be sent. It uses only text nodes, so neither the document nor
// a response is ever executed.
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

function parameters(all) {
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

// example returns a value that has the required fields of a schema.
function example(s, depth = 0) {
  s = resolve(s) || {};
  const given = [s.example, s.examples?.[0], s.const, s.default, s.enum?.[0]].find((v) => v !== undefined);
  if (given !== undefined) return given;
  if (depth > 5) return null;
  if (s.oneOf) return example(s.oneOf[0], depth + 1);
  const type = [s.type].flat()[0];
  if (type === 'array') return [example(s.items, depth + 1)];
  const empty = { string: '', integer: 0, number: 0, boolean: false }[type];
  return empty ?? Object.fromEntries((s.required || []).map((name) => [name, example(s.properties?.[name], depth + 1)]));
}

// maxShown is the number of characters after which a response is no longer read. A stream never ends.
const maxShown = 1 << 20;

// send sends a request, and writes the response to output as it arrives.
async function send(url, init, output) {
  const line = `${init.method} ${url}\n`;
  output.textContent = line;
  try {
    const response = await fetch(url, { ...init, headers: new Headers(init.headers), cache: 'no-store' });
    const headers = [...response.headers].map(([name, value]) => `${name}: ${value}\n`).join('');
    output.append(`\n${response.status} ${response.statusText}\n${headers}\n`);
    const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
    for (let shown = 0; reader;) {
      const { done, value } = await reader.read();
      if (done) break;
      output.append(value.slice(0, maxShown - shown));
      if ((shown += value.length) > maxShown) {
        output.append('\n… The rest is not shown.');
        return reader.cancel();
      }
    }
  } catch (err) {
    output.append(init.signal.aborted ? '\nStopped.' : `\nThe request failed: ${err.message}`);
  }
}

// requestForm returns the form that sends an operation's request.
function requestForm(path, method, all, content) {
  const field = (name, control) => make('label', {}, make('code', {}, name), control);
  const inputs = all.map((p) => [p, make('input', p.required ? { required: '' } : {})]);
  const media = make('select', {}, ...Object.keys(content || {}).map((type) => make('option', {}, type.includes('*') ? 'application/octet-stream' : type)));
  const body = make('textarea', { rows: 8, spellcheck: 'false' });
  media.onchange = () => {
    const described = Object.values(content)[media.selectedIndex];
    const value = described.example ?? example(described.schema);
    body.value = typeof value === 'string' ? value : JSON.stringify(value, null, 2);
  };
  if (content) media.onchange();
  const submit = make('button', {}, 'Send');
  const stop = make('button', { type: 'button', hidden: '' }, 'Stop');
  const output = make('pre', { role: 'status', tabindex: 0, hidden: '' });
  const form = make('form', {}, make('h4', {}, 'Send a request'), ...inputs.map(([p, input]) => field(p.name, input)),
    content && field('Content-Type', media), content && field('Body', body), submit, stop, output);
  form.onsubmit = async (event) => {
    event.preventDefault();
    const token = document.getElementById('token').value.trim();
    const headers = { ...(token && { Authorization: `Bearer ${token}` }), ...(content && { 'Content-Type': media.value }) };
    const query = new URLSearchParams();
    let url = path;
    for (const [p, { value }] of inputs.filter(([, input]) => input.value !== '')) {
      if (p.in === 'path') url = url.replace(`{${p.name}}`, encodeURIComponent(value));
      else if (p.in === 'header') headers[p.name] = value;
      else for (const one of resolve(p.schema)?.type === 'array' ? value.split(',') : [value]) query.append(p.name, one);
    }
    output.hidden = false;
    if (/\/\.\.?(\/|$)/.test(url)) { // the browser would send it to another route
      output.textContent = 'A browser cannot send . or .. as a path parameter.';
      return;
    }
    const abort = new AbortController();
    stop.onclick = () => abort.abort();
    [submit.disabled, stop.hidden] = [true, false];
    await send(query.size ? `${url}?${query}` : url, { method: method.toUpperCase(), headers, body: content && body.value, signal: abort.signal }, output);
    [submit.disabled, stop.hidden] = [false, true];
  };
  return form;
}

function operation(path, method, item) {
  const o = item[method];
  const id = `${method}-${path}`;
  const all = [...(item.parameters || []), ...(o.parameters || [])].map(resolve);
  const content = resolve(o.requestBody)?.content;
  const body = content && make('div', {}, make('h4', {}, 'Body'), contents(content));
  return [id, make('details', { id },
    make('summary', {}, make('span', { class: 'method ' + method }, method.toUpperCase()), make('code', {}, path), make('span', { class: 'title' }, o.summary || '')),
    make('div', {}, make('p', {}, rich(o.description)), parameters(all), body, make('h4', {}, 'Responses'), responses(o),
      requestForm(path, method, all, content)))];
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
  document.title = document.getElementById('title').textContent = doc.info.title;
  main.replaceChildren(make('p', {}, rich(doc.info.description)));
  for (const tag of doc.tags) {
    const list = make('ul', {});
    nav.append(make('section', {}, make('h2', {}, tag.name), list));
    main.append(make('h2', {}, tag.name), make('p', {}, rich(tag.description)));
    for (const [path, item] of Object.entries(doc.paths)) {
      for (const method of ['get', 'head', 'post', 'put', 'patch', 'delete']) {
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
