/**
 * The style sheets of all views, loaded at the start. A sheet that came with its view would stay for the next ones, and
 * their look would depend on the way of the user.
 */

import.meta.glob("../views/*/*.css", { eager: true });
