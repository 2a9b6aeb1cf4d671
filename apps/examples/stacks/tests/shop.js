// The code under test. It calls the service `orders` by name, and relies on `install()`.
exports.sumCounts = async (id) => {
  const response = await fetch(`http://orders.muster/orders/${id}`);
  if (!response.ok) throw new Error(`orders answered ${response.status}`);
  return (await response.json()).total;
};
