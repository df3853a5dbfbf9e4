import { queryValue } from "../../address";
import Moved from "../changes/moved";
import { RequestView } from "./request";

export default function ReviewView() {
  const id = Number(queryValue("id"));
  return id ? <RequestView key={id} id={id} /> : <Moved />;
}
