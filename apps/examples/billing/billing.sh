# A job: it writes one invoice, and ends.
echo "billing starts in $CURRENCY"
echo "insert into invoices select :'currency', count(*) from orders" |
  psql --no-psqlrc --quiet --set ON_ERROR_STOP=1 --set currency="$CURRENCY"
