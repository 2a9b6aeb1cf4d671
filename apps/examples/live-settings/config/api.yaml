page:
  size: 20
