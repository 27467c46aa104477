// Package webui is the web interface of a node. The node renders the pages from templates in the binary. All
// data comes through an api.Client, whose requests run inside the process with the login of the visitor. So
// the routes of /api/v1 check roles and write the audit log, as for every other client.
//
// To add a page:
//
//  1. Write NAME.go with a function of type pageFunc, and templates/NAME.html, which defines the template "content".
//  2. Add the function to the routes in ui.go. If people should find the page in the navigation, add it to navigation.go.
//  3. Use a Table for lists. It has a permalink, and exports for CSV and JSON. Fill it with a pagedList, and tell
//     TestLongLists in package node where the API has the same rows.
//
// A form that changes something posts to a path with an actionFunc, which returns the next page and a message for it.
// After an error the visitor gets the page with the form again, whose template fills the fields with .Input. Handlers
// run only if the whole form has arrived and is valid. A form submits what its page has shown, such as package IDs, and a
// settings form also submits a revision; see revision.go. Put warnings into notice.Warnings, and pass every message through the
// template function prose.
//
// Use the terms of docs/concepts.md, and link a rare one to its definition with the template function term.
//
// Templates escape text from users automatically. The security policy of the pages forbids scripts and styles inside HTML, so
// put them into the directory static. There, requests.js sends all requests and shows their errors, live.js updates live
// pages, and files.js selects files. idiomorph is an unchanged copy from the npm package of that name.
package webui
