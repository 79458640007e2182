create table books (
  key uuid primary key,
  title text not null,
  author text not null,
  copies integer not null,
  available integer not null check (available between 0 and copies)
);

create table members (
  key uuid primary key,
  name text not null,
  email text not null unique,
  active boolean not null default true
);

-- A periodic job would change the status, and notify the channel "overdue".
create table loans (
  member uuid not null references members,
  book uuid not null references books,
  due timestamptz not null,
  status text not null default 'current',
  primary key (member, book)
);
create index on loans (status, due);

-- The history for the statistics. Its key is the form's ID, so it also detects a form that is submitted twice.
create table lendings (
  id uuid primary key,
  book uuid not null,
  time timestamptz not null default now()
);
