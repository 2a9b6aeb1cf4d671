/** Uses the API page at `/docs` in a browser. */
import type { Locator, Page } from 'playwright-core';

/** A real click would first wait for the page to stop moving, which takes a second for each. */
export const press = (button: Locator): Promise<void> => button.dispatchEvent('click');

/** Executes an operation as its form is filled in at first, apart from `given`. Resolves with the response shown. */
export async function execute(page: Page, id: string, given: Record<string, string> = {}) {
  const operation = page.locator(`.opblock[id$="-${id}"]`);
  await press(operation.locator('.opblock-summary-control'));
  await press(operation.locator('.try-out__btn'));
  for (const [name, value] of Object.entries(given)) {
    const field = operation.locator(name === 'body' ? 'textarea' : `[data-param-name="${name}"] input`);
    await field.fill(value);
    // Swagger UI 5.36 takes a field's text only after a pause, or when the field is left.
    await field.blur();
  }
  await press(operation.locator('.execute'));
  const response = operation.locator('.live-responses-table tbody');
  const status = Number.parseInt((await response.locator('.response-col_status').textContent()) ?? '', 10);
  return { status, body: (await response.locator('pre').first().textContent()) ?? '' };
}

/** Enters a token under Authorize. */
export async function authorize(page: Page, token: string): Promise<void> {
  await press(page.locator('.btn.authorize'));
  await page.locator('#auth-bearer-value').fill(token);
  await page.keyboard.press('Enter');
  await press(page.locator('.close-modal'));
}
