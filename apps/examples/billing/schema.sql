-- Two users with the same rights take turns, so that a rotation always has a password that works.
create role shop;
create role blue login password 'first' in role shop;
create role green in role shop;

create table orders (currency text, taken_by text default current_user, mailed_by text, mailed_in text);
create table invoices (currency text, orders bigint, billed_by text default current_user);
grant all on orders, invoices to shop;
