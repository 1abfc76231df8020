// The form's section that sets up a dead letter queue.
/** @import { Draft } from "./draft.js" */
import { docs, DocsLink } from "../common/docs.js";
import { html } from "../common/html.js";
import { Icon } from "../common/icons.js";
import { Panel } from "../common/layout.js";
import { useEffect, useRef } from "../vendor/hooks.js";
import { Fields } from "./field.js";

const tolerance = "errors.tolerance";
const topic = "errors.deadletterqueue.topic.name";
const replicationFactor = "errors.deadletterqueue.topic.replication.factor";

/** Kafka Connect declares the queue only for sinks, so a source's plugin has no help for these. */
const help = new Map([
  [topic, "The topic that keeps the failed records. Troupe creates it if it is missing."],
  [replicationFactor, "The replication factor of a new topic. -1 is the brokers' default."],
  [tolerance, "With all, the task continues after a failed record. With none, it fails."],
]);

/** @param {Draft} draft */
const hasQueue = (draft) => draft.valueOf(topic) !== "" || draft.touched.has(topic);

/**
 * Reports whether this section shows a setting.
 * @param {Draft} draft
 * @param {string} key
 */
export const isQueueSetting = (draft, key) => hasQueue(draft) && help.has(key);

/** @param {{ draft: Draft, scrollIntoView: boolean }} props */
export function DeadLetterSection({ draft, scrollIntoView }) {
  const body = useRef(/** @type {HTMLElement | null} */ (null));
  useEffect(() => {
    if (scrollIntoView) body.current?.scrollIntoView({ block: "center" });
  }, [scrollIntoView]);

  const name = draft.valueOf("name");
  const topicName = `${name.replace(/[^\w.-]+/g, "-").slice(0, 240)}-dlq`;
  const add = () =>
    draft.assign({
      [tolerance]: "all",
      [topic]: topicName,
      [replicationFactor]: draft.valueOf(replicationFactor) || "-1",
    });
  // Without a queue, errors.tolerance=all would drop failed records, so it is removed too.
  const remove = () => draft.assign({ [tolerance]: "", [topic]: "", [replicationFactor]: "" });
  const settings = [...help].map(([key, documentation]) => {
    const declared = draft.review?.settings.get(key);
    return { ...declared, definition: { ...declared?.definition, name: key, documentation } };
  });

  return html`
    <${Panel} title="Dead letter queue" aside=${html`<${DocsLink} page=${docs.deadLetters}>About the queue<//>`}>
      ${hasQueue(draft) && html`<${Fields} settings=${settings} draft=${draft} />`}
      <div class="panel-text" ref=${body}>
        <p class="muted">The task keeps a failed record in a topic and continues. You can replay it after a fix.</p>
        ${
          hasQueue(draft)
            ? html`<button onClick=${remove}><${Icon} name="close" />Remove the dead letter queue</button>`
            : html`<button disabled=${!name} onClick=${add}><${Icon} name="plus" />Add a dead letter queue</button>`
        }
        ${!name && !hasQueue(draft) && html`<small>Name the connector first: the queue is named after it.</small>`}
      </div>
    <//>
  `;
}
