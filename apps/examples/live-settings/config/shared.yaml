currency: EUR
page:
  size: 10
