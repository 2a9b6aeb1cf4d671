const form = document.querySelector('form');

async function showNotes() {
  const response = await fetch('/api/notes');
  const { notes } = await response.json();
  const lines = notes.map(({ text, words }) => `${text} (${words ?? 'counting'} words)`);
  document.querySelector('pre').textContent = lines.join('\n');
}

form.addEventListener('submit', async (event) => {
  event.preventDefault();
  const body = new URLSearchParams(new FormData(form));
  const response = await fetch('/api/notes', { method: 'POST', body });
  if (response.ok) form.reset();
});

setInterval(showNotes, 1000);
